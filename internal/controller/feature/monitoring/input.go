package monitoring

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func invalid(field, cause, fix string) error {
	return apierror.New(v1.FailInvalidRequest, "The value of '%s' is not valid.", field).
		Because("%s", cause).Fix("%s", fix).WithStatus(400)
}

func tooMany(object string, limit int) error {
	return apierror.New(v1.FailInvalidRequest, "Cannot create another %s.", object).
		Because("a cluster can have at most %d", limit).Fix("Delete a %s first.", object)
}

func checkOneOf(field, value string, known []string) error {
	if slices.Contains(known, value) {
		return nil
	}
	return invalid(field, fmt.Sprintf("%.40q is unknown", value), "Use one of these: "+strings.Join(known, ", ")+".")
}

// checkQuery refuses unknown parameters, because a misspelled filter would return the data of other objects.
func checkQuery(r *route.Request, known ...string) error {
	for _, name := range slices.Sorted(maps.Keys(r.Query)) {
		if err := checkOneOf("query", name, known); err != nil {
			return err
		}
		isList := name == "nodes" || name == "resources"
		if len(r.Query[name]) > 1 && !isList {
			return invalid(name, "it is repeated", "Specify it once.")
		}
	}
	return nil
}

// checkFiltersExist refuses unknown names, whose empty result would look like the absence of I/O.
func checkFiltersExist(w *model.World, r *route.Request) error {
	for _, name := range r.List("nodes") {
		if _, ok := w.Nodes.Get(name); !ok {
			return apicall.NotFound(v1.FailNotFoundNode, "node '"+name+"'").Fix("See 'node list'.")
		}
	}
	for _, name := range r.List("resources") {
		if _, ok := w.Definitions.Get(name); !ok {
			return apicall.NotFound(v1.FailNotFoundResource, "resource '"+name+"'").
				Fix("See 'resource-definition list'.")
		}
	}
	return nil
}

// parseDuration parses a duration from one second to limit. In addition to Go's notation, it accepts whole days.
func parseDuration(field, text string, limit time.Duration) (time.Duration, error) {
	const day = 24 * time.Hour
	d, err := time.ParseDuration(text)
	if number, ok := strings.CutSuffix(text, "d"); ok {
		var days uint64
		days, err = strconv.ParseUint(number, 10, 16)
		d = time.Duration(days) * day
	}
	if err != nil || d < time.Second || d > limit {
		return 0, invalid(field, fmt.Sprintf("it must be between 1s and %dd, in the unit s, m, h or d", limit/day),
			"Use a value such as 30m, 12h or 2d.")
	}
	return d, nil
}
