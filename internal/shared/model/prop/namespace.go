package prop

import (
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// namespaceTable returns the namespaces in which users choose the keys.
func namespaceTable() []Property {
	return []Property{
		{
			Key:        "Aux/",
			Constraint: Constraint{Kind: KindText, description: "text, which may span several lines", multiline: true},
			in:         objects,
			Help:       "Custom data of users and other software",
		},
		{
			Key:         "Autoplacer/Weights/",
			Constraint:  weight(),
			in:          ctrl,
			Help:        "Weight of a placement strategy: Autoplacer/Weights/<strategy>",
			checkSubkey: checkSingleLevel,
			NoEffect: "It has no effect: the strategies are MaxFreeSpace, MinReservedSpace, MinRscCount and " +
				"MaxThroughput.",
		},
		{
			Key:         "Paths/",
			Constraint:  netInterface(),
			in:          conn,
			Help:        "A network path consists of two keys, one per node: Paths/<path>/<node>",
			checkSubkey: checkPathSubkey,
		},
		{
			Key:         "files/",
			Constraint:  trueFalse(),
			in:          rscDef,
			Help:        "An external file that is deployed with the resource: files/<path>",
			checkSubkey: checkFileSubkey,
		},
		{
			Key:         "Cache/Features/",
			in:          cacheClasses,
			Help:        "A feature argument of dm-cache: Cache/Features/<name>",
			checkSubkey: checkCacheKeyword,
		},
		{
			Key:         "Cache/Policy/",
			Constraint:  integer(),
			in:          cacheClasses,
			Help:        "A policy argument of dm-cache: Cache/Policy/<name>",
			checkSubkey: checkCacheKeyword,
		},
		{Key: "EBS/Tags/", Constraint: text(), in: backingClasses, Help: "A tag of new EBS volumes: EBS/Tags/<name>"},
		{Key: "NetCom/", Constraint: text(), in: ctrl, Help: "Network connectors of earlier releases; has no effect",
			NoEffect: "It has no effect: listeners are set up in the controller's configuration file."},
	}
}

func checkSingleLevel(rest string) string {
	if strings.Contains(rest, "/") {
		return "it has too many levels"
	}
	return ""
}

func checkCacheKeyword(rest string) string {
	if !toolopt.IsDeviceMapperKeyword(rest) {
		return "it must consist of lowercase letters, digits and '_'"
	}
	return ""
}

func checkPathSubkey(rest string) string {
	path, node, ok := strings.Cut(rest, "/")
	switch {
	case !ok:
		return "the node is missing"
	case path == "" || strings.Contains(node, "/"):
		return "it does not have the form Paths/<path>/<node>"
	case name.CheckNode(node) != nil:
		return "'" + printable(node) + "' is not a valid node name"
	}
	return ""
}

func checkFileSubkey(rest string) string {
	if name.CheckExternalFile("/"+rest) != nil {
		return "'/" + printable(rest) + "' is not a valid file path"
	}
	return ""
}
