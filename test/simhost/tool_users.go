package simhost

import (
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// account returns the ID of a standard system user, which is also the ID of its group.
func account(name string) (number int, known bool) {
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
	if len(o.rest) != 1 {
		return usage(c, "arguments")
	}
	number, known := account(o.rest[0])
	if !known {
		return fail(1, "id: '%s': no such user", o.rest[0])
	}
	return ok("%d\n", number)
}

// getent models the lookup of one group.
func getent(_ *Machine, c hostio.Cmd) hostio.Result {
	o, bad := parseArgs(c)
	if bad != nil {
		return *bad
	}
	if len(o.rest) != 2 || o.rest[0] != "group" {
		return usage(c, "arguments")
	}
	number, known := account(o.rest[1])
	if !known {
		return hostio.Result{ExitCode: 2}
	}
	return ok("%s:x:%d:\n", o.rest[1], number)
}
