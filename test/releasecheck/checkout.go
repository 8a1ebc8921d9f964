package main

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
)

// cleanCommit returns the commit that is checked out. It fails if the files differ from that commit.
func cleanCommit() (string, error) {
	changes, err := output("git", "status", "--porcelain", "--untracked-files=normal")
	if err != nil {
		return "", err
	}
	if changes != "" {
		return "", fmt.Errorf("results belong to a commit, so commit or stash these changes:\n%s", changes)
	}
	return output("git", "rev-parse", "HEAD")
}

// overrides matches the variables with which a suite would test less, or something other than the commit.
var overrides = regexp.MustCompile(`^(RUNS|SEED|CHANCE|REPLICATED|DURATION|STORE|PAGES|KEEP|BIN|BINDIR|OUT|TAG|ARCH|` +
	`MAKEFILES|HOLDFAST_LAB_BIN|HOLDFAST_TORTURE_\w+)=|^GOFLAGS=.*-(short|run|skip|list|exec|overlay)\b`)

func checkEnvironment() error {
	for _, setting := range os.Environ() {
		if overrides.MatchString(setting) {
			name, _, _ := strings.Cut(setting, "=")
			return fmt.Errorf("%s would change what is tested; unset it, or run that suite with its own target", name)
		}
	}
	return nil
}

// output runs a short command and returns what it has printed, also if it fails.
func output(name string, args ...string) (string, error) {
	data, err := exec.Command(name, args...).CombinedOutput()
	text := strings.TrimSpace(string(data))
	if err != nil {
		return text, fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, text)
	}
	return text, nil
}
