package masterkey_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/test/fixedseed"
)

func TestMain(m *testing.M) { fixedseed.Main(m) }

// fakeRandom returns a deterministic source of randomness. Each call returns consecutive bytes, beginning
// with the next value of starts.
func fakeRandom(starts ...byte) masterkey.Random {
	return func(n int) []byte {
		out := make([]byte, n)
		for i := range out {
			out[i] = starts[0] + byte(i)
		}
		starts = starts[1:]
		return out
	}
}

// The expected values were computed with Python's hashlib and the openssl command.
const (
	knownHash = "4lrhJXladVmbbkN4nAPoL+D6xUNviE/7RLolZFcf4vtZcSFjUh3KN7ReDRjgv20Gphrtb1YAJJOOBCPdLxz8gA=="
	knownSalt = "AAECAwQFBgcICQoLDA0ODw=="
)

func TestKnownRecords(t *testing.T) {
	for passphrase, wrapped := range map[string]string{
		"example":  "ZGVmZ2hpamtsbW5vcHFyc073J9JqEeM/yumWJ3uu6XTpCJu6WuAEvIY7umd+6l1x",
		"pässwörd": "ZGVmZ2hpamtsbW5vcHFycxqd8wG7VM0pNEOCrsUUiSJuFLJHVOmdqSzY2Mg/Xq8l",
	} {
		want := masterkey.Record{Hash: knownHash, Key: wrapped, Salt: knownSalt}
		k, err := masterkey.Unlock(want, passphrase)
		if err != nil || !want.NeedsRewrap() {
			t.Fatalf("%s: %v", passphrase, err)
		}
		if got, err := k.WrapForLinstor(passphrase, fakeRandom(0, 50, 100)); err != nil || got != want {
			t.Errorf("WrapForLinstor = %+v, %v", got, err)
		}
		const sealed = "ZGVmZ2hpamtsbW5vcHFyczB32svVKa8tRM88J0eGaG2W+LXo1M4VwwTZh2j" +
			"OGIllvYfxD8MWp2sAj7Uw31cG3KppfpeoLLme6UnAvzJca5w="
		const secret = "volume secret, longer than one chunk of 32"
		if got, err := k.Encrypt(secret, fakeRandom(50, 100)); err != nil || got != sealed {
			t.Errorf("Encrypt = %s, %v", got, err)
		}
		renewed, err := k.Wrap(passphrase, fakeRandom(0, 50, 100))
		if err != nil || renewed.NeedsRewrap() {
			t.Fatalf("%+v, %v", renewed, err)
		}
		unlocked, err := masterkey.Unlock(renewed, passphrase)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := unlocked.Decrypt(sealed); err != nil || got != secret {
			t.Errorf("Decrypt = %q, %v", got, err)
		}
	}
}

// TestLinstorRecords uses a master key and a volume passphrase that LINSTOR 1.33.3 generated.
func TestLinstorRecords(t *testing.T) {
	linstorRecord := masterkey.Record{
		Hash: "qunY2n2O+V7LhL+PBAbXurwZgP1prBO/D4X2KEHZ9Fpc6j4jj82TnVfPQqivOxd9I6AhupsWEfjfd8IHRbmMyg==",
		Key:  "OZimhI6vidCjkuh7Fg23Niz+9yHdu3wDDva0jh3IB/KUZd/r0Lvb5q+yssi3RGCj",
		Salt: "OoCjG8Owe+Hj2EUHjvLkhQ==",
	}
	k, err := masterkey.Unlock(linstorRecord, "test-master-passphrase")
	if err != nil {
		t.Fatal(err)
	}
	rewrapped, err := k.WrapForLinstor("test-master-passphrase", fakeRandom(0, 50, 100))
	if err != nil || rewrapped.Derivation != "" {
		t.Fatalf("%+v, %v", rewrapped, err)
	}
	if k, err = masterkey.Unlock(rewrapped, "test-master-passphrase"); err != nil {
		t.Fatal(err)
	}
	if got, err := k.Decrypt("i7Q7OK80VaDNeaD4w6ve03A/XwhsE2WjpM3NAjuA/vBJYhOmfpRowQlfhvSbMUFy"); err != nil ||
		got != "test-volume-passphrase" {
		t.Errorf("the volume's passphrase is %q, %v", got, err)
	}
}

func TestUnlockAndDecryptErrors(t *testing.T) {
	_, valid, err := masterkey.New("example", fakeRandom(200, 0, 50, 100))
	if err != nil {
		t.Fatal(err)
	}
	short, bad := valid, valid
	short.Key, bad.Salt = "AAAA", "?"
	tests := []struct {
		name       string
		record     masterkey.Record
		passphrase string
		want       error
	}{
		{"wrong", valid, "examplf", masterkey.ErrWrongPassphrase}, {"empty", valid, "", masterkey.ErrWrongPassphrase},
		{"short", short, "example", masterkey.ErrCorrupt},
		{"invalid base64", bad, "example", masterkey.ErrCorrupt},
		{"empty record", masterkey.Record{}, "example", masterkey.ErrCorrupt},
	}
	for _, tt := range tests {
		if _, err := masterkey.Unlock(tt.record, tt.passphrase); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v, want %v", tt.name, err, tt.want)
		}
	}
	k, err := masterkey.Unlock(valid, "example")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range []string{"", "?", "AAAA", knownSalt} {
		if _, err := k.Decrypt(s); !errors.Is(err, masterkey.ErrCorrupt) {
			t.Errorf("decrypting %q: %v", s, err)
		}
	}
}

func TestRoundTrip(t *testing.T) {
	known, _, err := masterkey.New("example", fakeRandom(200, 0, 50, 100))
	if err != nil {
		t.Fatal(err)
	}
	rapid.Check(t, func(t *rapid.T) {
		random := func(n int) []byte { return rapid.SliceOfN(rapid.Byte(), n, n).Draw(t, "random") }
		secret := rapid.String().Draw(t, "secret")
		sealed, err := known.Encrypt(secret, random)
		if err != nil {
			t.Fatal(err)
		}
		if len(secret) > 3 && strings.Contains(sealed, secret) {
			t.Fatalf("secret %q appears in %q", secret, sealed)
		}
		if got, err := known.Decrypt(sealed); err != nil || got != secret {
			t.Fatalf("%q was decrypted as %q, %v", secret, got, err)
		}
	})
}

// TestPassphrases checks that wrapping and unlocking returns the same key for any passphrase.
func TestPassphrases(t *testing.T) {
	k, _, err := masterkey.New("example", fakeRandom(200, 0, 50, 100))
	if err != nil {
		t.Fatal(err)
	}
	sealed, err := k.Encrypt("secret", fakeRandom(50, 100))
	if err != nil {
		t.Fatal(err)
	}
	for _, passphrase := range []string{"", "x", "pässwörd", "\xff\x00", strings.Repeat("long ", 100)} {
		r, err := k.Wrap(passphrase, fakeRandom(0, 50, 100))
		if err != nil {
			t.Fatal(err)
		}
		unlocked, err := masterkey.Unlock(r, passphrase)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := unlocked.Decrypt(sealed); err != nil || got != "secret" {
			t.Errorf("%q: %q, %v", passphrase, got, err)
		}
	}
}

// TestKeyIsRedacted checks that the key does not appear in the output of fmt, encoding/json or slog.
func TestKeyIsRedacted(t *testing.T) {
	k, _, err := masterkey.New("example", func(n int) []byte { return []byte(strings.Repeat("A", n)) })
	if err != nil {
		t.Fatal(err)
	}
	js, err := json.Marshal(map[string]any{"key": k, "pointer": &k})
	if err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	slog.New(slog.NewJSONHandler(&log, nil)).Info("key", "k", k, "p", &k)
	slog.New(slog.NewTextHandler(&log, nil)).Info("key", "k", k, "p", &k)
	type holder struct{ inner masterkey.Key }
	text := string(js) + log.String() + fmt.Sprintf("%v %+v %#v %s %x %d %q %v %+v %#v",
		k, k, k, k, k, k, k, &k, holder{k}, holder{k})
	for _, leak := range []string{"AAAA", "4141", "65 65"} {
		if strings.Contains(text, leak) {
			t.Errorf("the key appears in %s", text)
		}
	}
}
