package prop

import (
	"maps"
	"slices"
	"testing"
)

// harmlessKeys lists the properties that accept any text, with the reason why that is safe: the text never
// becomes a command-line argument or a line of a file. Give a new property a constraint instead of adding it
// here.
var harmlessKeys = map[string]string{
	"Aux/x": "only stored for other software",
	"DrbdOptions/auto-verify-algo-allowed-user-list": "only algorithms that the nodes' kernels support are used",
	"EBS/Tags/x":                            "not used",
	"NetCom/x":                              "not used",
	"DrbdOptions/Net/shared-secret":         "quoted in the DRBD configuration; see quote.go",
	"Encryption/Passphrase":                 "passed to cryptsetup on standard input",
	"Scrub/SuspectData":                     "only shown in an alert",
	"StorDriver/Identity":                   "only compared",
	"StorDriver/RemoteSpdk/ApiHost":         "passed to the SPDK client as JSON on standard input",
	"StorDriver/RemoteSpdk/UserName":        "passed to the SPDK client as JSON on standard input",
	"StorDriver/RemoteSpdk/UserNameEnv":     "passed to the SPDK client as JSON on standard input",
	"StorDriver/RemoteSpdk/UserPassword":    "passed to the SPDK client as JSON on standard input",
	"StorDriver/RemoteSpdk/UserPasswordEnv": "passed to the SPDK client as JSON on standard input",
}

// TestNoPropertyAllowsInjection checks that no user-settable property that reaches a tool or a file on a node
// accepts a device path, an option or a command.
func TestNoPropertyAllowsInjection(t *testing.T) {
	unused := maps.Clone(harmlessKeys)
	for _, class := range Classes() {
		for _, key := range slices.Concat(Keys(class), namespaceKeys(class)) {
			if _, ok := harmlessKeys[key]; ok {
				delete(unused, key)
				continue
			}
			for _, value := range []string{"/dev/foreign", "-F /dev/foreign", "--config=x", "x /dev/foreign",
				"x;reboot", "$(reboot)", "x\x1b[2J", "x\u009b2J", "x\ny"} {
				if normalized, f := Check(class, key, value); f == nil {
					t.Errorf("%s on %s accepts %q as %q", key, class.DisplayName(), value, normalized)
				}
			}
		}
	}
	for key := range unused {
		t.Errorf("%s is listed as harmless but is not a settable property", key)
	}
}

// namespaceKeys returns a sample key for each namespace in which users choose the keys.
func namespaceKeys(class Class) []string {
	var out []string
	for _, p := range namespaceTable() {
		if slices.Contains(p.Classes(), class) {
			out = append(out, p.Key+"x")
		}
	}
	return out
}
