package simhost

import (
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// accountID returns the ID of a standard system user, which is also the ID of its group.
func accountID(name string) (number int, known bool) {
	switch name {
	case "root":
		return 0, true
	case "nobody":
		return 65534, true
	}
	return 0, false
}

// userTools returns the tools that look up users and groups.
func userTools() map[string]Tool {
	return map[string]Tool{"id": id, "getent": getent}
}

// id models id -u and id -g for one user.
func id(_ *Machine, c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c, "u|user", "g|group")
	if bad != nil {
		return *bad
	}
	if len(o.args) != 1 {
		return notModeled(c, "arguments")
	}
	number, known := accountID(o.args[0])
	if !known {
		return fail(1, "id: '%s': no such user", o.args[0])
	}
	return ok("%d\n", number)
}

// getent models the lookup of one group.
func getent(_ *Machine, c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c)
	if bad != nil {
		return *bad
	}
	if len(o.args) != 2 || o.args[0] != "group" {
		return notModeled(c, "arguments")
	}
	number, known := accountID(o.args[1])
	if !known {
		return hostio.Result{ExitCode: 2}
	}
	return ok("%s:x:%d:\n", o.args[1], number)
}
