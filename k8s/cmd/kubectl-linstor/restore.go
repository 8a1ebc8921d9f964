package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/record"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/topology"
)

const restoreUsage = `usage: kubectl linstor restore-claim NAMESPACE/NAME [--as NAME] [--id ID] [--resource-group GROUP]

Restores a deleted claim and its persistent volume from the trash; see 'kubectl linstor trash list'.
`

// restorer restores a claim. Each step can be repeated, so the same command completes an interrupted restore.
type restorer struct {
	kubectl func(input string, args ...string) (string, error)
	// exec holds the kubectl arguments that precede a linstor command line.
	exec []string
	out  io.Writer
	// claim is the deleted claim as NAMESPACE/NAME. newName, entryID and group are optional.
	claim, newName, entryID, group string
}

func restoreClaim(kubectl func(string, ...string) (string, error), line []string, out io.Writer) (err error) {
	r := &restorer{kubectl: kubectl, out: out}
	flags := flag.NewFlagSet("restore-claim", flag.ContinueOnError)
	flags.SetOutput(out)
	flags.StringVar(&r.newName, "as", "", "new name of the claim, in the same namespace")
	flags.StringVar(&r.entryID, "id", "", "entry of the trash, if it has the claim more than once")
	flags.StringVar(&r.group, "resource-group", "", "resource group of the volume, if its own no longer exists")
	flags.Usage = func() { fmt.Fprint(out, restoreUsage); flags.PrintDefaults() }
	if err = flags.Parse(line); err == nil && flags.NArg() > 0 {
		r.claim = flags.Arg(0)
		err = flags.Parse(flags.Args()[1:])
	}
	switch {
	case errors.Is(err, flag.ErrHelp):
		return nil
	case err != nil:
		return err
	case flags.NArg() > 0 || strings.Count(r.claim, "/") != 1:
		flags.Usage()
		return errors.New("specify one claim as NAMESPACE/NAME")
	}
	r.exec, err = execArgs(func(args ...string) (string, error) { return kubectl("", args...) }, nil, false)
	if err != nil {
		return err
	}
	return r.run()
}

func (r *restorer) run() error {
	e, err := r.find()
	if err != nil {
		return err
	}
	pv, err := parseRecord(e, r.newName)
	if err != nil {
		return err
	}
	hasVolume, hasClaim, err := r.checkNames(pv)
	if err != nil {
		return err
	}
	if pv.Spec.CSI.Handle, err = r.resourceName(e, pv); err != nil {
		return err
	}
	if !hasClaim { // a missing namespace or an exhausted quota must leave the volume in the trash
		if err := r.create(claimObject(pv), "--dry-run=server"); err != nil {
			return err
		}
	}
	replicas, err := r.restoreResource(e, pv)
	if err != nil {
		return err
	}
	if !hasVolume {
		err = r.createVolume(pv, replicas)
	}
	if err == nil && !hasClaim {
		err = r.create(claimObject(pv))
	}
	ref := pv.Spec.ClaimRef
	if err == nil {
		_, err = r.kubectl("", "wait", "--namespace="+ref.Namespace, "pvc/"+ref.Name,
			"--for=jsonpath={.status.phase}=Bound", "--timeout=2m")
	}
	if err == nil {
		err = r.setProps(pv.Spec.CSI.Handle, v1.PropClaimName, ref.Name, record.PropVolume, "")
	}
	if err != nil {
		return fmt.Errorf("volume %s has left the trash, but its claim is not complete; repeat the command: %w",
			pv.Spec.CSI.Handle, err)
	}
	fmt.Fprintf(r.out, "Claim %s/%s is restored, and bound to %s.\n", ref.Namespace, ref.Name, pv.Metadata.Name)
	return nil
}

// find returns the entry of the claim. For an interrupted restore, it returns an entry without an ID.
func (r *restorer) find() (none v1.TrashEntry, _ error) {
	entries, err := list[v1.TrashEntry](r, "trash", "list")
	if err != nil {
		return none, err
	}
	entries = slices.DeleteFunc(entries, func(e v1.TrashEntry) bool { return e.Claim != r.claim })
	chosen := slices.DeleteFunc(slices.Clone(entries), func(e v1.TrashEntry) bool {
		return r.entryID != "" && e.ID != r.entryID
	})
	definitions, err := list[v1.ResourceDefinition](r, "resource-definition", "list")
	if err != nil {
		return none, err
	}
	for _, d := range definitions {
		isInTrash := slices.ContainsFunc(entries, func(e v1.TrashEntry) bool { return e.ResourceName == d.Name })
		isRecorded := d.Props[record.PropVolume] != "" && v1.ClaimOf(d.Props) == r.claim
		if !isRecorded || (r.entryID != "" && len(chosen) > 0) {
			continue
		}
		// A definition without replicas only holds the snapshots of a deleted volume. A restore leaves the disks of
		// offline nodes in the trash.
		replicas, err := r.replicas(d.Name)
		if err != nil || (len(replicas) > 0 && (!isInTrash || len(entries) == 1)) {
			return v1.TrashEntry{ResourceName: d.Name, AuxProps: d.Props}, err
		}
	}
	switch len(chosen) {
	case 0:
		return none, fmt.Errorf("claim %s is not in the trash, or has already been restored; "+
			"see 'kubectl get pvc' and 'kubectl linstor trash list'", r.claim)
	case 1:
		return chosen[0], nil
	}
	return none, fmt.Errorf("the trash has claim %s %d times; choose an entry of 'kubectl linstor trash list' "+
		"with --id", r.claim, len(chosen))
}

// checkNames fails if the name of the persistent volume or of the claim is taken. It reports which of them an
// interrupted restore has created.
func (r *restorer) checkNames(pv *record.Volume) (hasVolume, hasClaim bool, _ error) {
	ref, name := pv.Spec.ClaimRef, pv.Metadata.Name
	claim, err := r.kubectl("", "get", "pvc/"+ref.Name, "--namespace="+ref.Namespace, "--ignore-not-found",
		"--output=jsonpath={.kind}:{.spec.volumeName}")
	if err != nil {
		return false, false, fmt.Errorf("cannot get claim %s: %w", ref.Name, err)
	}
	if claim != "" && claim != "PersistentVolumeClaim:"+name {
		return false, false, fmt.Errorf("claim %s/%s already exists, so nothing was restored; "+
			"scale its workload to zero and delete the claim, or choose another name with --as",
			ref.Namespace, ref.Name)
	}
	volume, err := r.kubectl("", "get", "pv/"+name, "--ignore-not-found",
		"--output=jsonpath={.status.phase}:{.spec.claimRef.namespace}/{.spec.claimRef.name}")
	if err != nil {
		return false, false, fmt.Errorf("cannot get persistent volume %s: %w", name, err)
	}
	// Kubernetes deletes the data of a released volume.
	phase, owner, _ := strings.Cut(volume, ":")
	isUsable := phase != "Released" && phase != "Failed" && owner == ref.Namespace+"/"+ref.Name
	if volume != "" && !isUsable {
		return false, false, fmt.Errorf("persistent volume %s of claim %s still exists (%s), so nothing was "+
			"restored; repeat the command when Kubernetes has deleted it", name, owner, phase)
	}
	return volume != "", claim != "", nil
}

// resourceName returns the name of the restored resource. With the parameter usePvcName, a newer claim may have taken
// the former name. The name of the persistent volume is unique.
func (r *restorer) resourceName(e v1.TrashEntry, pv *record.Volume) (string, error) {
	definitions, err := list[v1.ResourceDefinition](r, "resource-definition", "list")
	isTaken := slices.ContainsFunc(definitions, func(d v1.ResourceDefinition) bool {
		return strings.EqualFold(d.Name, e.ResourceName) && d.UUID != e.ResourceUUID
	})
	if isTaken && e.ID != "" {
		return handle.VolumeName(pv.Metadata.Name), err
	}
	return e.ResourceName, err
}

// restoreResource takes the resource out of the trash, and returns its diskful replicas.
func (r *restorer) restoreResource(e v1.TrashEntry, pv *record.Volume) ([]v1.Resource, error) {
	if e.ID != "" {
		line := []string{"trash", "restore", e.ID}
		if pv.Spec.CSI.Handle != e.ResourceName {
			line = append(line, "--as", pv.Spec.CSI.Handle)
		}
		if r.group != "" {
			line = append(line, "--resource-group", r.group)
		}
		out, err := r.linstor(line...)
		if err != nil {
			return nil, err
		}
		fmt.Fprint(r.out, out) // it may have warnings about the data
	}
	if e.AuxProps[record.PropDeleted] != "" {
		const by = "kubectl-linstor"
		err := r.setProps(pv.Spec.CSI.Handle, record.PropStarted, by, record.PropCompleted, by, record.PropDeleted, "")
		if err != nil {
			return nil, err
		}
	}
	return r.replicas(pv.Spec.CSI.Handle)
}

func (r *restorer) replicas(resource string) ([]v1.Resource, error) {
	all, err := list[v1.Resource](r, "resource", "list", "--resources", resource)
	return slices.DeleteFunc(all, func(o v1.Resource) bool { return !topology.HasDisk(o) }), err
}

func (r *restorer) createVolume(pv *record.Volume, replicas []v1.Resource) error {
	nodes, err := list[v1.Node](r, "node", "list")
	if err != nil {
		return err
	}
	var segments []access.Segments
	for _, n := range nodes {
		if slices.ContainsFunc(replicas, func(o v1.Resource) bool { return strings.EqualFold(o.NodeName, n.Name) }) {
			segments = append(segments, topology.Of(n, "Aux/topology", nil))
		}
	}
	object, err := volumeObject(pv, segments)
	if err != nil {
		return err
	}
	return r.create(object)
}

// setProps sets pairs of keys and values on a resource definition. An empty value removes the property.
func (r *restorer) setProps(resource string, pairs ...string) error {
	for pair := range slices.Chunk(pairs, 2) {
		if _, err := r.linstor("resource-definition", "set-property", resource, pair[0], pair[1]); err != nil {
			return err
		}
	}
	return nil
}

func (r *restorer) create(object any, options ...string) error {
	text, err := json.Marshal(object)
	if err == nil {
		_, err = r.kubectl(string(text), append([]string{"create", "--filename=-"}, options...)...)
	}
	return err
}

func (r *restorer) linstor(line ...string) (string, error) {
	return r.kubectl("", slices.Concat(r.exec, line)...)
}

// list returns the objects of a list command. Most commands wrap them in a second array.
func list[T any](r *restorer, line ...string) ([]T, error) {
	out, err := r.linstor(append([]string{"--machine-readable", "--output-version", "v1"}, line...)...)
	var wrapped [][]T
	if err == nil && json.Unmarshal([]byte(out), &wrapped) == nil {
		return slices.Concat(wrapped...), nil
	}
	var bare []T
	if err := cmp.Or(err, json.Unmarshal([]byte(out), &bare)); err != nil {
		return nil, fmt.Errorf("'linstor %s' failed: %w", strings.Join(line, " "), err)
	}
	return bare, nil
}
