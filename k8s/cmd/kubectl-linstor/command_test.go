package main

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// fakeKubectl responds like kubectl in a cluster with one controller, one pod and its claim.
func fakeKubectl(args ...string) (string, error) {
	line := strings.Join(args, " ")
	for prefix, output := range map[string]string{
		"get pods --all-namespaces": "storage linstor-controller-1\n",
		"get pod db-0":              "data",
		"get pvc data":              "pvc-1",
		"get pvc new":               "",
		"get pv pvc-1":              "pvc-1",
	} {
		if strings.HasPrefix(line, prefix) {
			return output, nil
		}
	}
	return "", errors.New("not found")
}

func TestExecArgs(t *testing.T) {
	start := []string{"exec", "--stdin", "--namespace", "storage", "linstor-controller-1", "--container",
		"linstor-controller", "--", "linstor"}
	for line, want := range map[string]string{
		"node list":                      "node list",
		"resource list -r pvc:shop/data": "resource list -r pvc-1",
		"resource list -r pod:db-0":      "resource list -r pvc-1",
		"node create a 10.0.0.1:x":       "node create a 10.0.0.1:x",
	} {
		got, err := execArgs(fakeKubectl, strings.Fields(line), false)
		if err != nil || !reflect.DeepEqual(got, slices.Concat(start, strings.Fields(want))) {
			t.Errorf("%s: got %v, %v", line, got, err)
		}
	}
	for line, wantErr := range map[string]string{
		"x pvc:new":  "no volume yet",
		"x pvc:none": "none",
		"x pod:none": "none",
		"x pvc:-A":   "not a valid name",
	} {
		if got, err := execArgs(fakeKubectl, strings.Fields(line), false); err == nil ||
			!strings.Contains(err.Error(), wantErr) {
			t.Errorf("%s: got %v, %v; want an error containing %q", line, got, err, wantErr)
		}
	}
	if _, err := execArgs(func(...string) (string, error) {
		return "", nil
	}, nil, false); err == nil || !strings.Contains(err.Error(), controllerLabel) {
		t.Errorf("without a controller: got error %v", err)
	}
}
