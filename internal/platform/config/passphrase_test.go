package config

import (
	"bytes"
	"fmt"
	"io/fs"
	"strings"
	"testing"
)

// withCredential adds the systemd credential. The content "denied" makes it unreadable.
func withCredential(file, content string) Input {
	in := input(controllerFile, file, map[string]string{"CREDENTIALS_DIRECTORY": "/run/credentials"})
	readOther := in.ReadFile
	in.ReadFile = func(path string) ([]byte, error) {
		switch {
		case path != "/run/credentials/linstor-masterpassphrase":
			return readOther(path)
		case content == "denied":
			return nil, fs.ErrPermission
		}
		return []byte(content), nil
	}
	return in
}

func TestPassphraseCredential(t *testing.T) {
	otherCredentials := input(controllerFile, "", map[string]string{"CREDENTIALS_DIRECTORY": "/run/credentials"})
	for want, in := range map[string]Input{
		" hush ":    withCredential("", " hush \n"),
		"hush-file": withCredential("encrypt.passphrase = 'hush-file'", "hush"),
		"":          otherCredentials,
	} {
		c, err := LoadController(in)
		if err != nil || c.MasterPassphrase != want {
			t.Errorf("got %q, %v; want %q", c.MasterPassphrase, err, want)
		}
		if isWarned := strings.Contains(fmt.Sprint(c.Warnings()), "no credential is named"); isWarned != (want == "") {
			t.Errorf("with the passphrase %q, the warnings are %v", want, c.Warnings())
		}
		var shown bytes.Buffer
		if err := c.Show(&shown, false); err != nil || strings.Contains(shown.String(), "hush") {
			t.Errorf("the settings are shown as %s, %v", &shown, err)
		}
	}
}

func TestInvalidSourcesOfThePassphrase(t *testing.T) {
	const command = "encrypt.passphrase_command = "
	for want, in := range map[string]Input{
		"is empty":                          withCredential("", "\n"),
		"cannot be read":                    withCredential("", "denied"),
		"absolute path":                     input(controllerFile, command+"['echo', 'hush']", nil),
		"make each argument an element, as": input(controllerFile, command+"['/bin/echo hush']", nil),
		"use a list of strings":             input(controllerFile, command+"'/bin/echo hush'", nil),
	} {
		_, err := LoadController(in)
		if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, "hush") {
			t.Errorf("got %s, want %q", text, want)
		}
	}
}

func TestPassphraseOverridesTheCommand(t *testing.T) {
	c, err := LoadController(input(controllerFile, "encrypt.passphrase_command = ['/bin/get']",
		map[string]string{"MASTER_PASSPHRASE": "former"}))
	const want = "is not run, because the passphrase is set in environment MASTER_PASSPHRASE"
	if err != nil || c.MasterPassphrase != "former" || !strings.Contains(fmt.Sprint(c.Warnings()), want) {
		t.Errorf("got %q, %v, warnings %v", c.MasterPassphrase, err, c.Warnings())
	}
}
