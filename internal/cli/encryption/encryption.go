// Package encryption implements the commands that manage the master passphrase.
package encryption

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

// Command returns the encryption command.
func Command() *cli.Command {
	return &cli.Command{
		Name:    "encryption",
		Aliases: []string{"e"},
		Short:   "Manages the passphrase that protects the volumes' keys.",
		Sub:     []*cli.Command{enter(), create(), modify()},
	}
}

func passphraseArg(s *args.Spec) {
	s.Opt("-p,--passphrase", "the passphrase; prompted for if omitted").Secret()
}

func enter() *cli.Command {
	return &cli.Command{
		Name:    "enter-passphrase",
		Aliases: []string{"ep"},
		Short:   "Unlocks the keys after a controller restart.",
		Args:    passphraseArg,
		Run: func(ctx context.Context, c *cli.Call) error {
			secret, err := readPassphrase(c, "passphrase", "Passphrase: ", false)
			if err != nil {
				return err
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Encryption.Enter(ctx, secret, c.Opts()...))
		},
	}
}

func create() *cli.Command {
	return &cli.Command{
		Name: "create-passphrase", Aliases: []string{"cp"}, Short: "Sets the first passphrase.", Args: passphraseArg,
		Run: func(ctx context.Context, c *cli.Call) error {
			secret, err := readPassphrase(c, "passphrase", "Passphrase: ", true)
			if err != nil {
				return err
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Encryption.Create(ctx, secret, c.Opts()...))
		},
	}
}

func modify() *cli.Command {
	return &cli.Command{
		Name: "modify-passphrase", Aliases: []string{"mp"}, Short: "Changes the passphrase.",
		Args: func(s *args.Spec) {
			s.Opt("--old-passphrase", "the current passphrase; prompted for if omitted").Secret()
			s.Opt("--new-passphrase", "the new passphrase; prompted for if omitted").Secret()
		},
		Run: func(ctx context.Context, c *cli.Call) error {
			old, err := readPassphrase(c, "old-passphrase", "Current passphrase: ", false)
			if err != nil {
				return err
			}
			secret, err := readPassphrase(c, "new-passphrase", "New passphrase: ", true)
			if err != nil {
				return err
			}
			api, err := c.API()
			if err != nil {
				return err
			}
			return c.ShowChange(api.Encryption.Modify(ctx, v1.PassPhraseCreate{
				OldPassphrase: old,
				NewPassphrase: secret,
			}, c.Opts()...))
		},
	}
}

// readPassphrase returns the option's value or prompts for it. If confirm is true, it prompts a second time
// for confirmation.
func readPassphrase(c *cli.Call, dest, prompt string, confirm bool) (string, error) {
	if s := c.Args.Str(dest); s != "" {
		return s, nil
	}
	first, err := c.PromptSecret("--"+dest, prompt)
	if err != nil || !confirm {
		return first, err
	}
	second, err := c.PromptSecret("--"+dest, "Reenter passphrase: ")
	if err != nil {
		return "", err
	}
	if first != second {
		return "", cli.Usagef("Error: The passphrases do not match")
	}
	return first, nil
}
