package evict

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"
)

var now = time.Date(2030, 1, 1, 0, 1, 0, 0, time.UTC)

func volume(claim string, lost bool, reason string) Volume {
	return Volume{
		Attachment: "csi-" + claim,
		Claim:      types.NamespacedName{Namespace: "ns", Name: claim},
		Lost:       lost,
		Reason:     reason,
	}
}

const (
	ownedPodMetadata = `metadata: {name: db-0, namespace: ns, ownerReferences: [{controller: true, kind: ` +
		`StatefulSet, name: db, ` +
		`apiVersion: apps/v1, uid: "1"}]}`
	dataVolume = `{name: data, persistentVolumeClaim: {claimName: data}}`
)

// TestDecide compares a text form of the plan: the deleted pods with their grace periods, the skipped pods,
// and the detached volumes.
func TestDecide(t *testing.T) {
	lost, shared := []Volume{volume("data", true, "")}, volume("many", false, "")
	shared.Shared = true
	for name, tt := range map[string]struct {
		pod       string
		reachable bool
		volumes   []Volume
		want      string
	}{
		"dead node": {ownedPodMetadata + `, spec: {volumes: [` + dataVolume + `]}`, false, lost,
			"delete 0"},
		"node without its storage": {ownedPodMetadata + `, spec: {volumes: [` + dataVolume + `]}`, true, lost,
			"delete 10"},
		"terminating pod": {
			strings.Replace(ownedPodMetadata, "name: db-0", `name: db-0, deletionTimestamp: "2030-01-01T00:00:58Z"`,
				1) +
				`, spec: {volumes: [` + dataVolume + `]}`, true, lost, "wait",
		},
		"stuck pod": {
			strings.Replace(ownedPodMetadata, "name: db-0", `name: db-0, deletionTimestamp: "2030-01-01T00:00:50Z"`,
				1) +
				`, spec: {volumes: [` + dataVolume + `]}`, true, lost, "delete 0",
		},
		"pod already deleted": {ownedPodMetadata + `, spec: {volumes: [{name: a, emptyDir: {}}]}`, false, lost,
			"detach csi-data out-of-service"},
		"completed pod": {ownedPodMetadata + `, spec: {volumes: [` + dataVolume + `]}, status: {phase: Succeeded}`,
			false, lost, "detach csi-data out-of-service"},
		"other storage on the node": {ownedPodMetadata + `, spec: {volumes: [{name: a, emptyDir: {}}]}`, false,
			[]Volume{lost[0], volume("x", false, "")}, "detach csi-data"},
		"ephemeral volume": {ownedPodMetadata + `, spec: {volumes: [{name: data, ephemeral: {}}]}`, false,
			[]Volume{volume("db-0-data", true, "")}, "delete 0"},
		"nothing is lost": {ownedPodMetadata + `, spec: {volumes: [` + dataVolume + `]}`, false,
			[]Volume{volume("data", false, "x")}, ""},
		"pod without owner": {`metadata: {name: a, namespace: ns}, spec: {volumes: [` + dataVolume + `]}`, false,
			lost, "skip: it has no owner and would not be recreated"},
		"pod with the ignore annotation": {
			strings.Replace(ownedPodMetadata, "name: db-0",
				`name: db-0, annotations: {drbd.linbit.com/ignore-fail-over: ""}`, 1) +
				`, spec: {volumes: [` + dataVolume + `]}`, false, lost,
			"skip: it has the annotation " + IgnoreAnnotation,
		},
		"DaemonSet pod": {
			strings.Replace(ownedPodMetadata, "StatefulSet", "DaemonSet", 1) + `, spec: {volumes: [` + dataVolume +
				`]}`, false, lost,
			"skip: it belongs to a DaemonSet",
		},
		"hostPath volume": {ownedPodMetadata + `, spec: {volumes: [` + dataVolume +
			`, {name: h, hostPath: {path: /x}}]}`,
			false, lost, "skip: its volume h is local to the node, or on storage that may still be written to"},
		"claim on other storage": {
			ownedPodMetadata + `, spec: {volumes: [` + dataVolume +
				`, {name: o, persistentVolumeClaim: {claimName: other}}]}`, false,
			lost, "skip: its claim other is on other storage, which may still be written to",
		},
		"read-only claim": {
			ownedPodMetadata + `, spec: {volumes: [` + dataVolume + `, {name: o, persistentVolumeClaim: {claimName: ` +
				`other, readOnly: ` +
				`true}}]}`, false, lost, "delete 0",
		},
		"one of two volumes is not lost": {
			ownedPodMetadata + `, spec: {volumes: [` + dataVolume +
				`, {name: o, persistentVolumeClaim: {claimName: local}}]}`, false,
			[]Volume{lost[0], volume("local", false, "it is not replicated")},
			"skip: its claim local cannot fail over: it is not replicated",
		},
		"shared claim": {
			ownedPodMetadata + `, spec: {volumes: [` + dataVolume +
				`, {name: o, persistentVolumeClaim: {claimName: many}}]}`, false,
			[]Volume{lost[0], shared}, "delete 0",
		},
		"only a shared claim": {
			ownedPodMetadata + `, spec: {volumes: [{name: o, persistentVolumeClaim: {claimName: many}}]}`, false,
			[]Volume{lost[0], shared}, "detach csi-data out-of-service",
		},
	} {
		var pod corev1.Pod
		if err := yaml.UnmarshalStrict([]byte("{"+tt.pod+"}"), &pod); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		p := Decide(Node{
			Reachable: tt.reachable,
			Pods:      []corev1.Pod{pod},
			Volumes:   tt.volumes,
		}, Options{Grace: 10 * time.Second}, now)
		var got []string
		for _, d := range p.Delete {
			got = append(got, fmt.Sprint("delete ", d.GraceSeconds))
		}
		for _, s := range p.Skip {
			got = append(got, "skip: "+s.Reason)
		}
		if p.Waiting {
			got = append(got, "wait")
		}
		if len(p.Detach) > 0 {
			got = append(got, "detach "+strings.Join(p.Detach, ","))
		}
		if p.OutOfService {
			got = append(got, "out-of-service")
		}
		if s := strings.Join(got, " "); s != tt.want {
			t.Errorf("%s: got %q, want %q", name, s, tt.want)
		}
	}
}

// TestUnsafe checks that the Unsafe option evicts every pod except those with the ignore annotation.
func TestUnsafe(t *testing.T) {
	var pod corev1.Pod
	if err := yaml.UnmarshalStrict([]byte(`{metadata: {name: a, namespace: ns}, spec: {volumes: [`+dataVolume+
		`, {name: h, hostPath: {path: /x}}]}}`), &pod); err != nil {
		t.Fatal(err)
	}
	n := Node{Pods: []corev1.Pod{pod}, Volumes: []Volume{volume("data", true, "")}}
	if p := Decide(n, Options{Unsafe: true}, now); len(p.Delete) != 1 {
		t.Errorf("got plan %+v, want one deletion", p)
	}
	n.Pods[0].Annotations = map[string]string{IgnoreAnnotation: "true"}
	if p := Decide(n, Options{Unsafe: true}, now); len(p.Delete) != 0 {
		t.Errorf("a pod with the ignore annotation is deleted: %+v", p)
	}
}
