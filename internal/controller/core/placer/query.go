package placer

import (
	"iter"
	"regexp"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Query describes the requested placement. An empty list means no restriction.
type Query struct {
	// Resource is the definition's name, for messages.
	Resource string
	// PlaceCount is the desired number of replicas, including deployed replicas. If Additional is positive,
	// it requests that many additional replicas instead.
	PlaceCount int
	Additional int
	// Diskless requests diskless replicas.
	Diskless  bool
	NodeNames []string
	// ExplicitNode is set if a user specified the node. The node's AutoplaceTarget property, which concerns
	// only automatic placement, is then ignored. The placer still chooses the pool.
	ExplicitNode bool
	// StoragePools restricts the pools of diskful replicas, and DisklessPools those of diskless replicas.
	StoragePools  []string
	DisklessPools []string
	// NotWith lists resources whose nodes are avoided. NotWithRegex matches anywhere in a resource name. See
	// CompileNotWith.
	NotWith      []string
	NotWithRegex *regexp.Regexp
	// HasResource reports whether a resource is on a node. If it is nil, the placer uses Resources, which
	// lists all resources on a node. Both are called only if the query requires it.
	HasResource func(node, resource string) bool
	Resources   func(node string) iter.Seq[string]
	// ReplicasOnSame and ReplicasOnDifferent hold "key" or "key=value";
	// XReplicasOnDifferent limits the replicas per value of a key.
	ReplicasOnSame       []string
	ReplicasOnDifferent  []string
	XReplicasOnDifferent map[string]int
	LayerStack           []v1.LayerType
	Providers            []v1.ProviderKind
	// VolumeSizesKiB are the sizes of the backing volumes.
	VolumeSizesKiB []int64
	// WhyNoRoom returns why the data that a new replica receives does not fit into a pool, or "". It may be nil.
	WhyNoRoom func(*Pool) string
	// MinIOSizeBytes is the fixed block size of the definition's volumes. Pools with a larger minimum I/O
	// size are rejected. It is 0 while the block size can still change; all new replicas must then have the
	// same minimum I/O size.
	MinIOSizeBytes int64
	// AllowMixing allows storage kinds that differ in more than thin versus thick provisioning. See
	// Node.SupportsMixing.
	AllowMixing bool
	// Veto maps unsuitable nodes to the reason. It expresses requirements that the placer does not know
	// about, such as the version of an external tool.
	Veto map[string]string
	// Weights are the score weights. Nil means DefaultWeights.
	Weights *Weights
}

// CompileNotWith compiles the expression that selects the resources to avoid. It matches anywhere in a name
// and ignores case.
func CompileNotWith(expr string) (*regexp.Regexp, error) {
	if expr == "" {
		return nil, nil
	}
	re, err := regexp.Compile("(?i:" + expr + ")")
	if err != nil {
		return nil, apierror.New(v1.FailInvalidRequest,
			"not_place_with_rsc_regex: %q is not a valid regular expression", expr).
			Because("%v", err).
			Fix("Write an expression in RE2 syntax, for example ^db-.*").Wrap(err)
	}
	return re, nil
}

// requiredKiB returns the space that one replica needs.
func (q *Query) requiredKiB() int64 {
	var sum int64
	for _, s := range q.VolumeSizesKiB {
		sum = addSaturating(sum, max(s, 0))
	}
	return sum
}

// className returns "diskless" or "diskful", for messages.
func (q *Query) className() string {
	if q.Diskless {
		return "diskless"
	}
	return "diskful"
}
