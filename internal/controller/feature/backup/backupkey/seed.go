package backupkey

import (
	"encoding/base32"
	"strings"
)

const (
	seedBytes      = 32
	identityPrefix = "age-secret-key-pq-"
	bech32Alphabet = "qpzry9x8gf2tvdw0s3jn54khce6mua7l"
	checksumLength = 6
)

// identityOf returns the age identity for a seed. That is its Bech32 encoding (BIP 173), which package age does not
// export.
func identityOf(seed []byte) string {
	data := base32.NewEncoding(bech32Alphabet).WithPadding(base32.NoPadding).EncodeToString(seed)
	sum := uint32(1)
	add := func(value uint32) {
		top := sum >> 25
		sum = (sum&0x1ffffff)<<5 ^ value
		for bit, generator := range []uint32{0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3} {
			sum ^= generator * (top >> bit & 1)
		}
	}
	for _, c := range []byte(identityPrefix) {
		add(uint32(c >> 5))
	}
	add(0)
	for _, c := range []byte(identityPrefix) {
		add(uint32(c & 31))
	}
	for _, c := range data + strings.Repeat(bech32Alphabet[:1], checksumLength) {
		add(uint32(strings.IndexRune(bech32Alphabet, c))) //nolint:gosec // c is in the alphabet
	}
	sum ^= 1
	for i := range checksumLength {
		data += string(bech32Alphabet[sum>>(5*(checksumLength-1-i))&31])
	}
	return strings.ToUpper(identityPrefix + "1" + data)
}
