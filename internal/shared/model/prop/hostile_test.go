package prop

import (
	"maps"
	"slices"
	"testing"
)

// harmless are the properties that take any text, with what becomes of it: it never is a
// word of a command line, nor a line of a file. Give a new property a rule instead.
var harmless = map[string]string{
	"Aux/x": "kept for other software",
	"DrbdOptions/auto-verify-algo-allowed-user-list": "only names that the nodes' kernels have are used",
	"EBS/Tags/x":                            "not used",
	"NetCom/x":                              "not used",
	"DrbdOptions/Net/shared-secret":         "quoted in DRBD's file, as quote.go does",
	"Encryption/Passphrase":                 "goes to cryptsetup by its standard input",
	"StorDriver/Identity":                   "compared only",
	"StorDriver/RemoteSpdk/ApiHost":         "goes to the SPDK client as JSON on its standard input",
	"StorDriver/RemoteSpdk/UserName":        "goes to the SPDK client as JSON on its standard input",
	"StorDriver/RemoteSpdk/UserNameEnv":     "goes to the SPDK client as JSON on its standard input",
	"StorDriver/RemoteSpdk/UserPassword":    "goes to the SPDK client as JSON on its standard input",
	"StorDriver/RemoteSpdk/UserPasswordEnv": "goes to the SPDK client as JSON on its standard input",
}

// TestNoPropertyCarriesACommand walks over all properties that users can set: those that
// reach a tool or a file of a node take neither a device, nor an option, nor a command.
func TestNoPropertyCarriesACommand(t *testing.T) {
	unused := maps.Clone(harmless)
	for _, class := range Classes() {
		for _, key := range slices.Concat(Keys(class), namespaces(class)) {
			if _, ok := harmless[key]; ok {
				delete(unused, key)
				continue
			}
			for _, value := range []string{"/dev/foreign", "-F /dev/foreign", "--config=x", "x /dev/foreign", "x;reboot", "$(reboot)", "x\x1b[2J", "x\u009b2J", "x\ny"} {
				if kept, f := Check(class, key, value); f == nil {
					t.Errorf("%s of %s takes %q as %q", key, class.Words(), value, kept)
				}
			}
		}
	}
	for key := range unused {
		t.Errorf("%s is not a property that takes any text", key)
	}
}

// namespaces gives a key in each namespace of free keys.
func namespaces(class Class) []string {
	var out []string
	for _, p := range namespaceTable() {
		if slices.Contains(p.Classes(), class) {
			out = append(out, p.Key+"x")
		}
	}
	return out
}
