package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
)

// cleanCode returns a digest of the commit's files, except for the page with the results. It fails if the files differ
// from the commit.
func cleanCode() (string, error) {
	changes, err := output("git", "status", "--porcelain", "--untracked-files=normal", "--", ".", ":!"+pagePath)
	if err != nil {
		return "", err
	}
	if changes != "" {
		return "", fmt.Errorf("results belong to a commit, so commit or stash these changes:\n%s", changes)
	}
	files, err := output("git", "ls-files", "--stage", "-z", "--", ".", ":!"+pagePath)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%.10x", sha256.Sum256([]byte(files))), nil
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
