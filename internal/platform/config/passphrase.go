package config

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
)

// passphraseCredential is the systemd credential from which LINSTOR 1.33 and newer read the master passphrase.
const passphraseCredential = "linstor-masterpassphrase"

// credentialsVariable is set by systemd if the unit has any credentials.
const credentialsVariable = "CREDENTIALS_DIRECTORY"

// TrimPassphrase removes the line ending that editors and programs append to a passphrase.
func TrimPassphrase(text []byte) string { return strings.TrimRight(string(text), "\r\n") }

// readPassphraseCredential takes the master passphrase from systemd, unless another source has set it.
func (c *Controller) readPassphraseCredential() error {
	dir := c.in.Getenv(credentialsVariable)
	if dir == "" || c.MasterPassphrase != "" {
		return nil
	}
	const source = "systemd credential " + passphraseCredential
	text, err := c.in.ReadFile(filepath.Join(dir, passphraseCredential))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return Problem{Source: source, Message: fmt.Sprintf("cannot be read: %v", err),
			Fix: "make it readable for the user that the daemon runs as"}
	case TrimPassphrase(text) == "":
		return Problem{Source: source, Message: "is empty", Fix: "store the master passphrase in it, or remove it"}
	}
	return c.find("encrypt.passphrase").set(TrimPassphrase(text), source)
}

func checkCommand(argv *[]string) func() (string, string) {
	return func() (string, string) {
		if len(*argv) > 0 && (!filepath.IsAbs((*argv)[0]) || strings.ContainsAny((*argv)[0], " \t")) {
			return "does not start with the absolute path of a program",
				`make each argument an element, as in ["/bin/sh", "-c", "clevis decrypt </etc/linstor/passphrase.jwe"]`
		}
		return "", ""
	}
}

// passphraseWarnings reports a command that is overridden. That is no error, because a restore may need a former
// passphrase from the environment. It also reports credentials among which the passphrase may have a wrong name.
func (c *Controller) passphraseWarnings() []Warning {
	hasSource := len(c.PassphraseCommand) > 0 || c.MasterPassphrase != ""
	if !hasSource && c.in.Getenv(credentialsVariable) != "" {
		return []Warning{{Source: "systemd credentials", Key: "encrypt.passphrase",
			Reason: "is not set, because no credential is named " + passphraseCredential}}
	}
	if len(c.PassphraseCommand) == 0 || c.MasterPassphrase == "" {
		return nil
	}
	const key = "encrypt.passphrase_command"
	return []Warning{{Source: c.find(key).source, Key: key,
		Reason: "is not run, because the passphrase is set in " + c.find("encrypt.passphrase").source}}
}
