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

func TestMain(m *testing.M) { fixedseed.Cases(m) }

// counted is randomness that is known: each call counts on from another start.
func counted(starts ...byte) masterkey.Random {
	return func(n int) []byte {
		out := make([]byte, n)
		for i := range out {
			out[i] = starts[0] + byte(i)
		}
		starts = starts[1:]
		return out
	}
}

// The answers were made with Python's hashlib and the openssl program.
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
		if err != nil || !want.Outdated() {
			t.Fatalf("%s: %v", passphrase, err)
		}
		if got, err := k.WrapForUpstream(passphrase, counted(0, 50, 100)); err != nil || got != want {
			t.Errorf("wrapped for upstream: %+v, %v", got, err)
		}
		const sealed = "ZGVmZ2hpamtsbW5vcHFyczB32svVKa8tRM88J0eGaG2W+LXo1M4VwwTZh2jOGIllvYfxD8MWp2sAj7Uw31cG3KppfpeoLLme6UnAvzJca5w="
		const secret = "volume secret, longer than one chunk of 32"
		if got, err := k.Encrypt(secret, counted(50, 100)); err != nil || got != sealed {
			t.Errorf("encrypted %s, %v", got, err)
		}
		renewed, err := k.Wrap(passphrase, counted(0, 50, 100))
		if err != nil || renewed.Outdated() {
			t.Fatalf("%+v, %v", renewed, err)
		}
		again, err := masterkey.Unlock(renewed, passphrase)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := again.Decrypt(sealed); err != nil || got != secret {
			t.Errorf("decrypted %q, %v", got, err)
		}
	}
}

// TestRecordsOfLINSTOR: LINSTOR 1.33.3 has made this master key, and the passphrase of a volume.
func TestRecordsOfLINSTOR(t *testing.T) {
	theirs := masterkey.Record{
		Hash: "qunY2n2O+V7LhL+PBAbXurwZgP1prBO/D4X2KEHZ9Fpc6j4jj82TnVfPQqivOxd9I6AhupsWEfjfd8IHRbmMyg==",
		Key:  "OZimhI6vidCjkuh7Fg23Niz+9yHdu3wDDva0jh3IB/KUZd/r0Lvb5q+yssi3RGCj",
		Salt: "OoCjG8Owe+Hj2EUHjvLkhQ==",
	}
	k, err := masterkey.Unlock(theirs, "test-master-passphrase")
	if err != nil {
		t.Fatal(err)
	}
	back, err := k.WrapForUpstream("test-master-passphrase", counted(0, 50, 100))
	if err != nil || back.Derivation != "" {
		t.Fatalf("%+v, %v", back, err)
	}
	if k, err = masterkey.Unlock(back, "test-master-passphrase"); err != nil {
		t.Fatal(err)
	}
	if got, err := k.Decrypt("i7Q7OK80VaDNeaD4w6ve03A/XwhsE2WjpM3NAjuA/vBJYhOmfpRowQlfhvSbMUFy"); err != nil || got != "test-volume-passphrase" {
		t.Errorf("the volume's passphrase is %q, %v", got, err)
	}
}

func TestWrongAndDamaged(t *testing.T) {
	_, good, err := masterkey.New("example", counted(200, 0, 50, 100))
	if err != nil {
		t.Fatal(err)
	}
	short, bad := good, good
	short.Key, bad.Salt = "AAAA", "?"
	tests := []struct {
		name       string
		record     masterkey.Record
		passphrase string
		want       error
	}{
		{"wrong", good, "examplf", masterkey.ErrWrong}, {"empty", good, "", masterkey.ErrWrong}, {"short", short, "example", masterkey.ErrCorrupt},
		{"no base64", bad, "example", masterkey.ErrCorrupt}, {"no record", masterkey.Record{}, "example", masterkey.ErrCorrupt},
	}
	for _, tt := range tests {
		if _, err := masterkey.Unlock(tt.record, tt.passphrase); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v, want %v", tt.name, err, tt.want)
		}
	}
	k, err := masterkey.Unlock(good, "example")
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
	known, _, err := masterkey.New("example", counted(200, 0, 50, 100))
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
			t.Fatalf("%q shows in %q", secret, sealed)
		}
		if got, err := known.Decrypt(sealed); err != nil || got != secret {
			t.Fatalf("%q became %q, %v", secret, got, err)
		}
	})
}

// Whatever the passphrase is, it gives back the same key.
func TestPassphrases(t *testing.T) {
	k, _, err := masterkey.New("example", counted(200, 0, 50, 100))
	if err != nil {
		t.Fatal(err)
	}
	sealed, err := k.Encrypt("secret", counted(50, 100))
	if err != nil {
		t.Fatal(err)
	}
	for _, passphrase := range []string{"", "x", "pässwörd", "\xff\x00", strings.Repeat("long ", 100)} {
		r, err := k.Wrap(passphrase, counted(0, 50, 100))
		if err != nil {
			t.Fatal(err)
		}
		again, err := masterkey.Unlock(r, passphrase)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := again.Decrypt(sealed); err != nil || got != "secret" {
			t.Errorf("%q: %q, %v", passphrase, got, err)
		}
	}
}

// A key shows in no text, whoever writes it.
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
	text := string(js) + log.String() + fmt.Sprintf("%v %+v %#v %s %x %d %q %v %+v %#v", k, k, k, k, k, k, k, &k, holder{k}, holder{k})
	for _, shown := range []string{"AAAA", "4141", "65 65"} {
		if strings.Contains(text, shown) {
			t.Errorf("the key shows in %s", text)
		}
	}
}
