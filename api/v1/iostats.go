package v1

import (
	"cmp"
	"math"
)

// The types in this file are Holdfast extensions.

// IORates describes the I/O of one or more block devices, averaged over a sampling interval.
type IORates struct {
	ReadIOPS  float64 `json:"read_iops,omitempty"`
	WriteIOPS float64 `json:"write_iops,omitempty"`
	// ReadBytes and WriteBytes are per second.
	ReadBytes  float64 `json:"read_bytes,omitempty"`
	WriteBytes float64 `json:"write_bytes,omitempty"`
	// ReadLatencyMS and WriteLatencyMS are the mean duration of the completed requests, including their queuing.
	ReadLatencyMS  float64 `json:"read_latency_ms,omitempty"`
	WriteLatencyMS float64 `json:"write_latency_ms,omitempty"`
	// QueueDepth is the mean number of pending requests.
	QueueDepth float64 `json:"queue_depth,omitempty"`
	// Utilization is the fraction of the time with a pending request. For several devices, it is the maximum.
	Utilization float64 `json:"utilization,omitempty"`
	// Stalled means that a device had pending requests at both ends of the interval, and completed none. For a
	// resource or the cluster, it also means that DRBD has suspended I/O.
	Stalled bool `json:"stalled,omitempty"`
}

// IOPS returns the reads and writes per second.
func (r IORates) IOPS() float64 { return r.ReadIOPS + r.WriteIOPS }

// Bytes returns the throughput in both directions, per second.
func (r IORates) Bytes() float64 { return r.ReadBytes + r.WriteBytes }

// LatencyMS returns the mean duration of all requests.
func (r IORates) LatencyMS() float64 {
	return mean(r.ReadLatencyMS, r.ReadIOPS, r.WriteLatencyMS, r.WriteIOPS)
}

// Plus returns the combined I/O of two sets of devices.
func (r IORates) Plus(o IORates) IORates {
	return IORates{
		ReadIOPS: r.ReadIOPS + o.ReadIOPS, WriteIOPS: r.WriteIOPS + o.WriteIOPS,
		ReadBytes: r.ReadBytes + o.ReadBytes, WriteBytes: r.WriteBytes + o.WriteBytes,
		ReadLatencyMS:  mean(r.ReadLatencyMS, r.ReadIOPS, o.ReadLatencyMS, o.ReadIOPS),
		WriteLatencyMS: mean(r.WriteLatencyMS, r.WriteIOPS, o.WriteLatencyMS, o.WriteIOPS),
		QueueDepth:     r.QueueDepth + o.QueueDepth, Utilization: max(r.Utilization, o.Utilization),
		Stalled: r.Stalled || o.Stalled,
	}
}

func mean(a, weightA, b, weightB float64) float64 {
	if weightA+weightB == 0 {
		return 0
	}
	return (a*weightA + b*weightB) / (weightA + weightB)
}

// ReplicationRates is DRBD's payload in bytes per second, including resyncs.
type ReplicationRates struct {
	SentBytes     float64 `json:"sent_bytes,omitempty"`
	ReceivedBytes float64 `json:"received_bytes,omitempty"`
}

// IOUsage is the I/O of an object. A nil field is unknown or does not apply; it does not mean zero.
type IOUsage struct {
	// Application is measured at the top device, which is usually DRBD's. Disk is measured at the backing devices.
	Application *IORates          `json:"application,omitempty"`
	Disk        *IORates          `json:"disk,omitempty"`
	Replication *ReplicationRates `json:"replication,omitempty"`
}

// IOStats is the latest sample of the cluster.
type IOStats struct {
	// Timestamp is a Unix time in milliseconds, or 0 before the first sample.
	Timestamp int64 `json:"timestamp"`
	// Cluster is the sum over the nodes that have responded.
	Cluster IOUsage `json:"cluster"`
	// MissingNodes lists the nodes without data, which Cluster does not include. Filters affect neither field.
	MissingNodes []string     `json:"missing_nodes,omitempty"`
	Nodes        []NodeIO     `json:"nodes"`
	Pools        []NodeIO     `json:"pools"`
	Resources    []ResourceIO `json:"resources"`
}

// NodeIO is the I/O of the volumes of a node, or of one of its storage pools.
type NodeIO struct {
	Node        string `json:"node"`
	StoragePool string `json:"storage_pool,omitempty"`
	IOUsage
}

// ResourceIO is the I/O of all volumes and replicas of a resource.
type ResourceIO struct {
	Name string `json:"name"`
	// Claim is the namespace and the name of the Kubernetes claim, separated by a slash.
	Claim string `json:"claim,omitempty"`
	IOUsage
	// LatencySource is nil while the latency is low.
	LatencySource *LatencySource `json:"latency_source,omitempty"`
	Volumes       []VolumeIO     `json:"volumes,omitempty"`
}

// VolumeIO is the I/O of one volume of one replica.
type VolumeIO struct {
	Volume int `json:"volume"`
	NodeIO
}

// LatencySource says where the requests of a resource spend their time.
type LatencySource struct {
	// Kind is LatencyDisk, LatencyNetwork, LatencyLayers, LatencySuspended or LatencyUnknown.
	Kind string `json:"kind"`
	// Node is the node of the disk.
	Node string `json:"node,omitempty"`
	// Evidence is a sentence with the measurements.
	Evidence string `json:"evidence"`
}

// Values of LatencySource.Kind.
const (
	LatencyDisk = "disk"
	// LatencyNetwork is inferred if no disk explains the latency. It includes the time within DRBD.
	LatencyNetwork = "network"
	// LatencyLayers is the same for requests that do not cross the network.
	LatencyLayers = "layers"
	// LatencySuspended means that DRBD blocks all requests, for example without quorum.
	LatencySuspended = "suspended"
	LatencyUnknown   = "unknown"
)

// String returns a few words, such as "disk on alpha", or "" for nil.
func (s *LatencySource) String() string {
	switch {
	case s == nil:
		return ""
	case s.Node != "":
		return s.Kind + " on " + s.Node
	}
	return s.Kind
}

// IOSortKeys returns the orders that CompareIO supports.
func IOSortKeys() []string { return []string{"iops", "throughput", "latency", "queue", "name"} }

// CompareIO orders rates by a key, descending, with stalled devices first and unknown rates last. For "name", all are
// equal.
func CompareIO(key string, a, b *IORates) int {
	value := func(r *IORates) float64 {
		switch {
		case key == "name":
			return 0
		case r == nil:
			return -1
		case r.Stalled:
			return math.Inf(1)
		case key == "throughput":
			return r.Bytes()
		case key == "latency":
			return max(r.ReadLatencyMS, r.WriteLatencyMS)
		case key == "queue":
			return r.QueueDepth
		}
		return r.IOPS()
	}
	return cmp.Compare(value(b), value(a))
}

// IOHistory is a series of averages, oldest first. It describes the application's I/O for the cluster and for
// resources, and that of the disks for nodes and storage pools.
type IOHistory struct {
	// Start is the Unix time of the first point in milliseconds.
	Start       int64     `json:"start"`
	StepSeconds int64     `json:"step_seconds"`
	Points      []IOPoint `json:"points"`
}

// IOPoint is a point of an IOHistory. A nil field is a gap.
type IOPoint struct {
	// Rates has neither Utilization nor Stalled.
	Rates     *IORates `json:"rates,omitempty"`
	SentBytes *float64 `json:"sent_bytes,omitempty"`
	// Partial means that some nodes are missing from the cluster's sum, for at least a part of the step.
	Partial bool `json:"partial,omitempty"`
}

// ClusterEvent is something that has happened in the cluster.
type ClusterEvent struct {
	// Timestamp is a Unix time in milliseconds.
	Timestamp int64 `json:"timestamp"`
	// Warning is set for a change for the worse.
	Warning  bool   `json:"warning,omitempty"`
	Node     string `json:"node,omitempty"`
	Resource string `json:"resource,omitempty"`
	Message  string `json:"message"`
}
