package class

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// Keys in the secret of a volume snapshot class.
const (
	// SecretEncryptionKey holds the keys for backups, one per line. The first encrypts.
	SecretEncryptionKey = "encryption-key"
	// SecretPassphrase is the master passphrase of the other cluster.
	SecretPassphrase = "passphrase"
)

// SetSecret takes the credentials and keys of the class's remote from the data of its secret.
func (s *SnapshotClass) SetSecret(data map[string]string) error {
	if key, ok := data[SecretEncryptionKey]; ok {
		s.Remote.EncryptionKey = key + "\n" // an empty key must be rejected, not mean no encryption
	} else if name := misnamedEncryptionKey(data); name != "" {
		return fmt.Errorf("the secret has the unknown key %s, and no %s, so the backups would not be encrypted; "+
			"rename the key, or remove it", name, SecretEncryptionKey)
	}
	// Values from files usually end with a newline, which no credential contains.
	credential := func(key string) string { return strings.TrimSpace(data[key]) }
	s.Remote.AccessKey, s.Remote.SecretKey = credential("access-key"), credential("secret-key")
	s.Target.Token, s.Target.Fingerprint = credential("token"), credential("fingerprint")
	s.Target.Passphrase = data[SecretPassphrase]
	if ca := data["ca.crt"]; ca != "" && s.Remote.CACertificate == nil {
		s.Remote.CACertificate = &ca
	}
	return nil
}

// misnamedEncryptionKey returns an unknown key of a secret whose name or value suggests an encryption key, or "".
// Other unknown keys are allowed, because programs often share a secret.
func misnamedEncryptionKey(data map[string]string) string {
	known := []string{"access-key", "secret-key", "token", "fingerprint", "ca.crt", SecretPassphrase}
	keyLine := regexp.MustCompile(`(?m)^\s*([[:xdigit:]]{64}\s*$|AGE-SECRET-KEY-)`)
	for _, name := range slices.Sorted(maps.Keys(data)) {
		isCopyOfCredential := data[name] == data["secret-key"]
		looksLikeKey := keyLine.MatchString(data[name]) && !isCopyOfCredential
		isSuspect := looksLikeKey || strings.Contains(strings.ToLower(name), "crypt")
		if isSuspect && !slices.Contains(known, name) {
			return name
		}
	}
	return ""
}
