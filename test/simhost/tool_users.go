package simhost

import (
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// account is the number of a user that every installation has, and of the user's group.
func account(name string) (number int, known bool) {
	switch name {
	case "root":
		return 0, true
	case "nobody":
		return 65534, true
	}
	return 0, false
}

// userTools answer questions about users and groups.
func userTools() map[string]Tool {
	return map[string]Tool{"id": id, "getent": getent}
}

// id models -u and -g of one user.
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

// getent models the question for one group.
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
