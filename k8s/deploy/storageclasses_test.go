package deploy

import (
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/ext"
	"sigs.k8s.io/yaml"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/class"
)

type rule struct{ Name, Expression, Message, MessageExpression string }

// evaluate evaluates a CEL expression as the Kubernetes API server would.
func evaluate(t *testing.T, expression string, object, variables map[string]any) any {
	t.Helper()
	env, err := cel.NewEnv(ext.Strings(), cel.Variable("object", cel.DynType), cel.Variable("variables", cel.DynType))
	if err != nil {
		t.Fatal(err)
	}
	ast, issues := env.Compile(expression)
	if issues.Err() != nil {
		t.Fatalf("%s: %v", expression, issues.Err())
	}
	prg, err := env.Program(ast)
	if err != nil {
		t.Fatal(err)
	}
	out, _, err := prg.Eval(map[string]any{"object": object, "variables": variables})
	if err != nil {
		t.Fatalf("%s: %v", expression, err)
	}
	return out.Value()
}

// TestStorageClassPolicy checks that the admission policy rejects exactly the storage classes whose parameter
// names the driver would reject.
func TestStorageClassPolicy(t *testing.T) {
	data, err := os.ReadFile("operator/storageclasses.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var policy struct {
		Spec struct{ Variables, Validations []rule }
	}
	first, _, _ := strings.Cut(string(data), "\n---\n")
	if err := yaml.Unmarshal([]byte(first), &policy); err != nil {
		t.Fatal(err)
	}
	for params, wantErr := range map[string]string{
		`{linstor.csi.linbit.com/autoPlace: "2", storagePool: a, csi.storage.k8s.io/fstype: xfs, ` +
			`DrbdOptions/Net/max-buffers: "1", property.linstor.csi.linbit.com/X: "1"}`: "",
		`{linstor.csi.linbit.com/AutoPlace: "2", encryption: "true", layerList: ` +
			`"drbd storage"}`: "",
		`{storagePol: a}`:                         "unknown: storagepol; valid parameters are allowremotevolumeaccess,",
		`{linstor.csi.linbit.com/autoPlace: two}`: "at least 1",
		`{layerList: drbd}`:                       "must end with storage",
	} {
		var parameters map[string]string
		if err := yaml.Unmarshal([]byte(params), &parameters); err != nil {
			t.Fatal(err)
		}
		object, variables := map[string]any{"parameters": parameters}, map[string]any{}
		for _, v := range policy.Spec.Variables {
			variables[v.Name] = evaluate(t, v.Expression, object, variables)
		}
		got := ""
		for _, v := range policy.Spec.Validations {
			if evaluate(t, v.Expression, object, variables) == true {
				continue
			}
			got += v.Message
			if v.MessageExpression != "" {
				got += evaluate(t, v.MessageExpression, object, variables).(string)
			}
		}
		if (got == "") != (wantErr == "") || !strings.Contains(got, wantErr) {
			t.Errorf("%s: got %q, want %q", params, got, wantErr)
		}
		if _, err := class.Parse(class.Config{}, parameters); (err == nil) != (wantErr == "") {
			t.Errorf("%s: the driver returned %v", params, err)
		}
	}
	for _, v := range policy.Spec.Variables {
		if v.Name != "known" {
			continue
		}
		names := strings.Fields(strings.NewReplacer("[", "", "]", "", "'", "", ",", " ").Replace(v.Expression))
		if !reflect.DeepEqual(names, class.ParameterNames()) {
			t.Errorf("the policy knows the parameters %v, but the driver knows %v", names, class.ParameterNames())
		}
	}
}
