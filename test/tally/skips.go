package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// skipList holds the skips that are expected. A nil list allows every skip.
type skipList struct {
	path  string
	rules []skipRule
}

// skipRule allows some tests to be skipped for one reason.
type skipRule struct {
	// tests matches the entire name, as in "test/ha:TestPartition/etcd".
	tests  *regexp.Regexp
	reason string
}

// readSkipList parses a file in the format of test/skips.txt.
func readSkipList(path string) (*skipList, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("read the allowed skips: %w", err)
	}
	list := &skipList{path: path}
	for i, line := range strings.Split(string(data), "\n") {
		words := strings.Fields(line)
		if len(words) == 0 || strings.HasPrefix(words[0], "#") {
			continue
		}
		if len(words) == 1 {
			return nil, fmt.Errorf("%s:%d: add the message of the skip after the name of the test", path, i+1)
		}
		tests, err := regexp.Compile("^(" + words[0] + ")$")
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", path, i+1, err)
		}
		list.rules = append(list.rules, skipRule{tests, strings.Join(words[1:], " ")})
	}
	return list, nil
}

func (l *skipList) allows(test, output string) bool {
	return l == nil || slices.ContainsFunc(l.rules, func(r skipRule) bool {
		return r.tests.MatchString(test) && strings.Contains(output, r.reason)
	})
}
