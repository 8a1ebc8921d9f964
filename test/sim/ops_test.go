package sim_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// op is one operation: an API request and its effect on the ledger.
type op struct {
	method, path string
	body         any
	// wants holds the keys and values that an acknowledged request guarantees. affects holds patterns for the
	// keys that it may change.
	wants   map[string]string
	affects []string
}

// numNames is the number of distinct resource names. It is small so that names are reused.
const numNames = 4

var storageOnly = []v1.LayerType{v1.LayerTypeStorage}

func (s *simulation) randomName() string {
	n := fmt.Sprintf("a%d", s.rnd.IntN(numNames))
	if s.rnd.IntN(12) == 0 {
		// Names are case-insensitive.
		return strings.ToUpper(n)
	}
	return n
}

func (s *simulation) randomNode() string { return sortedKeys(s.machines)[s.rnd.IntN(len(s.machines))] }

func (s *simulation) randomPoolName() string {
	if s.rnd.IntN(2) == 0 {
		return "pool2"
	}
	return "pool"
}

func (s *simulation) randomSizeKiB() int64 { return int64(1+s.rnd.IntN(16)) << 10 }

func flexInt(n int) *v1.FlexInt { f := v1.FlexInt(n); return &f }

// weightedOp is an operation generator and its relative frequency.
type weightedOp struct {
	weight   int
	generate func() op
}

// randomOp picks an operation.
func (s *simulation) randomOp() op {
	ops := []weightedOp{
		{14, s.spawn}, {4, s.createDefinition}, {6, s.createVolume}, {10, s.createResource}, {5, s.autoplace},
		{5, s.makeAvailable}, {8, s.resize}, {4, s.deleteVolume}, {8, s.deleteResource}, {8, s.deleteDefinition},
		{5, s.setProps}, {4, s.setKeyValue}, {2, s.deactivateOrActivate}, {3, s.createNode}, {2, s.deleteNode},
		{3, s.createPool},
		{2, s.deletePool}, {2, s.evacuateOrRestore},
	}
	if s.replicated {
		ops = append(ops, s.replicatedOps()...)
	}
	if hasOperations(s.seed) {
		ops = append(ops, s.longRunningOps()...)
	}
	if s.hasTargets() {
		ops = append(ops, s.targetOps()...)
	}
	total := 0
	for _, o := range ops {
		total += o.weight
	}
	n := s.rnd.IntN(total)
	for _, o := range ops {
		if n -= o.weight; n < 0 {
			return o.generate()
		}
	}
	panic("unreachable")
}

// ledgerKey builds a key from a kind of object, such as "rd", and the names that identify the object.
func ledgerKey(parts ...string) string {
	return parts[0] + "/" + strings.ToUpper(strings.Join(parts[1:], "/"))
}

func (s *simulation) spawn() op { return s.spawnNamed(s.randomName()) }

func (s *simulation) spawnNamed(n string) op {
	sizes := []int64{s.randomSizeKiB()}
	if s.rnd.IntN(3) == 0 {
		sizes = append(sizes, s.randomSizeKiB())
	}
	wants := map[string]string{ledgerKey("rd", n): present}
	for i, size := range sizes {
		wants[ledgerKey("size", n, strconv.Itoa(i))] = strconv.FormatInt(size, 10)
	}
	return op{"POST", "/v1/resource-groups/" + s.randomGroup() + "/spawn", v1.ResourceGroupSpawn{
		ResourceDefinitionName: n,
		VolumeSizes:            sizes,
		SelectFilter:           &v1.AutoSelectFilter{PlaceCount: flexInt(1 + s.rnd.IntN(3))},
	}, wants, []string{ledgerKey("res", n, "*")}}
}

func (s *simulation) createDefinition() op {
	n := s.randomName()
	return op{"POST", "/v1/resource-definitions",
		v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: n,
			ResourceGroupName: "grp"}}, map[string]string{ledgerKey("rd", n): present}, nil}
}

func (s *simulation) createVolume() op {
	n, nr, size := s.randomName(), int32(s.rnd.IntN(2)), s.randomSizeKiB()
	return op{"POST", "/v1/resource-definitions/" + n + "/volume-definitions",
		v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{VolumeNumber: &nr, SizeKiB: size}},
		map[string]string{ledgerKey("size", n, strconv.Itoa(int(nr))): strconv.FormatInt(size, 10)}, nil}
}

func (s *simulation) createResource() op {
	n, node := s.randomName(), s.randomNode()
	return op{"POST", "/v1/resource-definitions/" + n + "/resources/" + node, v1.ResourceCreate{
		LayerList: s.layerList(),
		Resource:  &v1.Resource{Props: map[string]string{"StorPoolName": s.randomPoolName()}},
	},
		s.replicaExpectation(ledgerKey("res", n, node), present), []string{ledgerKey("res", n, node)}}
}

func (s *simulation) autoplace() op {
	n := s.randomName()
	return op{"POST", "/v1/resource-definitions/" + n + "/autoplace", v1.AutoPlaceRequest{LayerList: s.layerList(),
		SelectFilter: &v1.AutoSelectFilter{AdditionalPlaceCount: flexInt(1)}}, nil, []string{ledgerKey("res", n, "*")}}
}

func (s *simulation) makeAvailable() op {
	n, node := s.randomName(), s.randomNode()
	return op{"POST", "/v1/resource-definitions/" + n + "/resources/" + node + "/make-available",
		v1.ResourceMakeAvailable{Diskful: s.replicated && s.rnd.IntN(2) == 0},
		s.replicaExpectation(ledgerKey("res", n, node), present), []string{ledgerKey("res", n, node)}}
}

func (s *simulation) resize() op {
	n, nr, size := s.randomName(), s.rnd.IntN(2), s.randomSizeKiB()+16<<10
	return op{"PUT", "/v1/resource-definitions/" + n + "/volume-definitions/" + strconv.Itoa(nr),
		v1.VolumeDefinitionModify{SizeKiB: &size},
		map[string]string{ledgerKey("size", n, strconv.Itoa(nr)): strconv.FormatInt(size, 10)}, nil}
}

func (s *simulation) deleteVolume() op {
	return s.deleteVolumeOf(s.randomName(), s.rnd.IntN(2))
}

func (s *simulation) deleteVolumeOf(n string, number int) op {
	nr := strconv.Itoa(number)
	return op{"DELETE", "/v1/resource-definitions/" + n + "/volume-definitions/" + nr, nil,
		map[string]string{ledgerKey("size", n, nr): absent}, nil}
}

func (s *simulation) deleteResource() op {
	n, node := s.randomName(), s.randomNode()
	return op{"DELETE", "/v1/resource-definitions/" + n + "/resources/" + node, nil,
		s.replicaExpectation(ledgerKey("res", n, node), absent), []string{ledgerKey("res", n, node)}}
}

func (s *simulation) deleteDefinition() op {
	n := s.randomName()
	return op{"DELETE", "/v1/resource-definitions/" + n, nil,
		map[string]string{ledgerKey("rd", n): absent, ledgerKey("res", n, "*"): absent},
		[]string{ledgerKey("res", n, "*"), ledgerKey("size", n, "*")}}
}

func (s *simulation) setProps() op {
	props := map[string]string{"Aux/sim": strconv.Itoa(s.rnd.IntN(100))}
	modify := v1.ResourceDefinitionModify{OverrideProps: props}
	switch s.rnd.IntN(6) {
	case 0:
		return op{method: "PUT", path: "/v1/nodes/" + s.randomNode(), body: v1.NodeModify{OverrideProps: props}}
	case 1:
		return op{
			method: "PUT",
			path:   "/v1/nodes/" + s.randomNode() + "/storage-pools/" + s.randomPoolName(),
			body:   v1.StoragePoolDefinitionModify{OverrideProps: props},
		}
	case 2:
		return op{method: "PUT", path: "/v1/resource-definitions/" + s.randomName(), body: modify}
	case 3:
		return op{method: "PUT", path: "/v1/resource-groups/grp", body: v1.ResourceGroupModify{OverrideProps: props}}
	case 4:
		return op{
			method: "PUT",
			path:   "/v1/resource-definitions/" + s.randomName() + "/resources/" + s.randomNode(),
			body:   v1.ResourceModify{OverrideProps: props},
		}
	}
	// Driver properties are part of the instructions to the satellites.
	driverProps := map[string]string{"StorDriver/WaitTimeoutAfterCreate": strconv.Itoa(100 + s.rnd.IntN(100))}
	return op{
		method: "POST",
		path:   "/v1/controller/properties",
		body:   v1.ControllerPropsModify{OverrideProps: driverProps},
	}
}

func (s *simulation) setKeyValue() op {
	k, v := strconv.Itoa(s.rnd.IntN(3)), strconv.Itoa(s.rnd.IntN(1000))
	return op{"PUT", "/v1/key-value-store/sim", v1.KeyValueStoreModify{OverrideProps: map[string]string{k: v}},
		map[string]string{"kv/" + k: v}, nil}
}

func (s *simulation) deactivateOrActivate() op {
	action := []string{"deactivate", "activate"}[s.rnd.IntN(2)]
	return op{
		method: "POST",
		path:   "/v1/resource-definitions/" + s.randomName() + "/resources/" + s.randomNode() + "/" + action,
	}
}

func (s *simulation) createNode() op { return s.createNodeNamed(s.randomNode()) }

func (s *simulation) createNodeNamed(n string) op {
	port := v1.FlexInt(3366)
	return op{"POST", "/v1/nodes", v1.Node{
		Name: n,
		Type: "satellite",
		NetInterfaces: []v1.NetInterface{{Name: "default",
			Address: s.machines[n].Address, SatellitePort: &port, SatelliteEncryptionType: "plain"}},
	}, map[string]string{ledgerKey("node", n): present}, nil}
}

func (s *simulation) deleteNode() op { return s.deleteNodeNamed(s.randomNode(), "") }

func (s *simulation) deleteNodeNamed(n, suffix string) op {
	return op{"DELETE", "/v1/nodes/" + n + suffix, nil, map[string]string{
		ledgerKey("node", n):      absent,
		ledgerKey("res", "*", n):  absent,
		ledgerKey("pool", n, "*"): absent,
	}, []string{ledgerKey("res", "*", n), ledgerKey("pool", n, "*")}}
}

func (s *simulation) createPool() op {
	m := s.machines[s.randomNode()]
	return s.createPoolOn(m, s.rnd.IntN(len(m.pools)))
}

func (s *simulation) createPoolOn(m *machine, i int) op {
	p := m.pools[i]
	return op{"POST", "/v1/nodes/" + m.Name + "/storage-pools", v1.StoragePool{
		StoragePoolName: p.Name,
		ProviderKind:    p.Kind,
		Props:           map[string]string{model.KeyPoolBacking: p.Backing},
	}, map[string]string{ledgerKey("pool", m.Name, p.Name): present}, nil}
}

func (s *simulation) deletePool() op {
	n, p := s.randomNode(), s.randomPoolName()
	return op{"DELETE", "/v1/nodes/" + n + "/storage-pools/" + p, nil,
		map[string]string{ledgerKey("pool", n, p): absent}, nil}
}

func (s *simulation) evacuateOrRestore() op {
	return op{
		method: "PUT",
		path:   "/v1/nodes/" + s.randomNode() + "/" + []string{"evacuate", "restore", "restore"}[s.rnd.IntN(3)],
	}
}

// call runs an operation and records its outcome.
func (s *simulation) call(o op) {
	s.counts.inc("operations", 1)
	responded := s.watcher.beginRequest()
	p := s.ledger.begin(o.wants, o.affects...)
	endRemoval := s.data.beginRemoval(o)
	s.ignoreDeletedVolumes(p)
	id := s.callID.Add(1)
	s.journal.logf("call %d: %s %s %s", id, o.method, o.path, formatBody(o.body))
	status, data := s.c.Call(o.method, o.path+"?wait="+s.waitTimeout, o.body)
	var rcs []v1.ApiCallRc
	_ = json.Unmarshal(data, &rcs)
	message := "no response"
	if len(rcs) > 0 {
		message = rcs[0].Message
		if rcs[0].Cause != "" {
			message += " (" + rcs[0].Cause + ")"
		}
	}
	if strings.HasPrefix(o.path, targetsPath) && status >= 400 {
		message = strings.ToLower(string(data)) // this API capitalizes the cause
	}
	switch {
	case len(rcs) > 0 && !rcs[0].RetCode.IsError():
		s.counts.inc("acknowledged", 1)
		s.ignoreDeletedVolumes(p)
		p.markAcknowledged()
		endRemoval(true)
	case len(rcs) > 0 && !isUnknownOutcome(message):
		p.markRejected()
		endRemoval(true)
	default:
		p.markUnknown()
		endRemoval(false)
	}
	if len(rcs) > 0 {
		responded()
	}
	if strings.Contains(message, "unexpected error") && !strings.Contains(message, context.Canceled.Error()) {
		s.fail("call %d: %s", id, message)
	}
	s.journal.logf("call %d: %d %s", id, status, message)
	for _, rc := range rcs[min(1, len(rcs)):] {
		if rc.RetCode.IsError() {
			s.journal.logf("call %d:     %s (%s)", id, rc.Message, rc.Cause)
		}
	}
}

// ignoreDeletedVolumes drops the expected sizes of volume definitions that are being deleted. Such a
// definition can be modified, but that does not cancel its deletion.
func (s *simulation) ignoreDeletedVolumes(p *pendingOp) {
	w := s.watcher.world()
	for k := range p.wants {
		part := strings.Split(k, "/")
		if part[0] != "size" {
			continue
		}
		d, ok := w.Definitions.Get(part[1])
		if _, deleting := lookup(w, k); ok && (d.Deleting != nil || deleting) {
			p.wants[k] = ""
		}
	}
}

func formatBody(body any) string {
	if body == nil {
		return ""
	}
	data, _ := json.Marshal(body)
	return string(data)
}

// isUnknownOutcome reports whether an error message leaves open whether the request has taken effect.
func isUnknownOutcome(message string) bool {
	return strings.Contains(message, "is not known") ||
		strings.Contains(message, store.ErrUnknownOutcome.Error()) ||
		strings.Contains(message, "unexpected error")
}
