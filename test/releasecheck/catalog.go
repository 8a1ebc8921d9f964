package main

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	lab "github.com/holdfast-storage/holdfast/test/lab/scenario"
	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// scenario is the unit that is run, recorded and resumed.
type scenario struct {
	// name is the suite's make target, followed by the name within the suite if it has several scenarios.
	name string
	// build is the command that creates what command needs, or nil.
	build, command []string
	// inputs identifies what the scenario uses from outside the commit. A pass counts only for the same inputs.
	inputs []string
	// blocker says why the scenario cannot run on this host, or is empty.
	blocker string
}

// catalog returns all scenarios, the short suites first.
func catalog() ([]*scenario, error) {
	// Without an older version, the suite's prerequisites say so.
	tag, _ := output("git", "describe", "--tags", "--abbrev=0")
	older, _ := output("git", "rev-parse", "-q", "--verify", cmp.Or(os.Getenv("FROM"), tag)+"^{commit}")
	all := slices.Concat([]*scenario{
		{name: "docs-test", build: makeCommand("demo-binaries"), command: makeCommand("docs-test")},
		{name: "sim", command: makeCommand("sim")},
		{name: "torture", build: makeCommand("build"), command: makeCommand("torture")},
		{name: "upgrade-test", command: makeCommand("upgrade-test"), inputs: []string{"upgrade from " + older}},
		{name: "system-test", build: makeCommand("system-packages"),
			command: makeCommand("--old-file=system-packages", "system-test")},
	}, labScenarios())
	for _, suite := range []struct {
		name, build, script string
		inputs              []string
	}{
		{"k8s-test", "k8s-testbed", "k8s/testbed/test.sh", nil},
		{"k8s-lab", "k8s-lab-images", "k8s/testbed/test.sh", labInputs(modulesVariable, utilsVariable)},
		{"bench", "build", "test/bench/run.sh", nil},
	} {
		names, err := output(suite.script, "--list", suite.name)
		if err != nil {
			return nil, err
		}
		for name := range strings.FieldsSeq(names) {
			all = append(all, &scenario{name: suite.name + "/" + name, build: makeCommand(suite.build),
				command: []string{suite.script, name}, inputs: suite.inputs})
		}
	}
	markMissingPrerequisites(all)
	return all, nil
}

func makeCommand(args ...string) []string {
	return append([]string{"make", "--no-print-directory"}, args...)
}

// labScenarios returns all scenarios with the newest drbd-utils, followed by the smoke set with Debian's.
func labScenarios() []*scenario {
	config := vm.Config{ModulesDir: os.Getenv(modulesVariable), DRBDUtilsDir: os.Getenv(utilsVariable)}
	inputs, moduleInputs := labInputs(modulesVariable, utilsVariable), labInputs(modulesVariable)
	oldModule, oldUtils := checkModule(config.ModulesDir), checkUtils(config.DRBDUtilsDir)
	var all, smoke []*scenario
	for _, s := range lab.All() {
		build := makeCommand(append([]string{"lab-image", "build"}, s.Targets...)...)
		run := "RUN=^" + regexp.QuoteMeta(s.Name) + "$"
		all = append(all, &scenario{name: "lab/" + s.Name, build: build, command: makeCommand("lab-run", run),
			inputs: inputs, blocker: cmp.Or(s.MissingInputs(config), oldModule, oldUtils)})
		if slices.Contains(lab.Smoke(), s.Name) {
			smoke = append(smoke, &scenario{name: "lab-smoke/" + s.Name, build: build,
				command: makeCommand("lab-run", run, utilsVariable+"="),
				inputs:  moduleInputs, blocker: cmp.Or(s.MissingInputs(config), oldModule)})
		}
	}
	return append(all, smoke...)
}

// labInputs returns the digests of the files that every VM gets from the directories in the variables.
func labInputs(variables ...string) (inputs []string) {
	isUsed := map[string]func(name string) bool{
		modulesVariable: func(name string) bool { return strings.HasSuffix(name, ".ko") },
		utilsVariable:   func(name string) bool { return slices.Contains(vm.DRBDUtils(), name) },
	}
	for _, variable := range variables {
		dir := os.Getenv(variable)
		// The lab does not start with files that it cannot read, so no result is recorded for them.
		files, _ := os.ReadDir(dir)
		for _, file := range files {
			if isUsed[variable](file.Name()) {
				data, _ := os.ReadFile(filepath.Join(dir, file.Name()))
				inputs = append(inputs, fmt.Sprintf("%s with SHA-256 %x", file.Name(), sha256.Sum256(data)))
			}
		}
	}
	slices.Sort(inputs)
	return inputs
}

// missingItem matches what test/prerequisites.sh misses. The remedies were printed before this program started.
var missingItem = regexp.MustCompile(`(?m)^Missing: (.*?)\. `)

func markMissingPrerequisites(all []*scenario) {
	blockers := map[string]string{}
	for _, s := range all {
		suite, _, _ := strings.Cut(s.name, "/")
		if _, known := blockers[suite]; !known {
			blockers[suite] = missingPrerequisites(suite)
		}
		s.blocker = cmp.Or(blockers[suite], s.blocker)
	}
}

func missingPrerequisites(suite string) string {
	text, err := output("test/prerequisites.sh", suite)
	if err == nil {
		return ""
	}
	var items []string
	for _, match := range missingItem.FindAllStringSubmatch(text, -1) {
		items = append(items, match[1])
	}
	if items == nil {
		return err.Error()
	}
	return "needs " + strings.Join(items, ", ")
}
