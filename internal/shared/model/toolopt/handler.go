package toolopt

import (
	"errors"
	"path"
	"slices"
	"strings"
)

// Handlers are the programs of drbd-utils that DRBD may run on every node without being
// named in its satellite's configuration. They tell people, or fence a peer in Pacemaker;
// none of them restarts the machine or changes a volume.
func Handlers() []string {
	const dir = "/usr/lib/drbd/"
	return []string{dir + "notify-io-error.sh", dir + "notify-out-of-sync.sh", dir + "notify-pri-lost-after-sb.sh", dir + "notify-pri-lost.sh",
		dir + "notify-pri-on-incon-degr.sh", dir + "notify-split-brain.sh", dir + "crm-fence-peer.sh", dir + "crm-fence-peer.9.sh",
		dir + "crm-unfence-peer.sh", dir + "crm-unfence-peer.9.sh"}
}

// Handler gives the program of a handler's command line. DRBD hands the line to a shell,
// so that only plain words may follow the program's path.
func Handler(line string) (program string, err error) {
	words := strings.Split(line, " ")
	program = words[0]
	switch {
	case !strings.HasPrefix(program, "/") || strings.HasPrefix(program, "/dev/") || path.Clean(program) != program || !only(program, func(c rune) bool { return c == '/' || isPlain(c) }):
		return "", errors.New("it does not begin with the absolute path of a program")
	case slices.ContainsFunc(words[1:], func(w string) bool { return !only(w, isPlain) }):
		return "", errors.New("the program's arguments have more than letters, digits and _ . : , + = @ -; put them into a script on the nodes")
	case slices.Contains(Handlers(), program) && strings.HasPrefix(path.Base(program), "notify-") && strings.Contains(line, " -"):
		// They hand it to mail, some of which run commands that their options name.
		return "", errors.New("the program takes the address of a mail alone")
	}
	return program, nil
}

func isPlain(c rune) bool { return isDigit(c) || isLetter(c) || strings.ContainsRune("_.:,+=@-", c) }
