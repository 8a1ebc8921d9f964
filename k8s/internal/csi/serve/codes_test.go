package serve

import (
	"slices"
	"testing"

	"google.golang.org/grpc/codes"
)

// reaction returns what the caller of a method does with a code, as of csi-provisioner 6.4, csi-attacher 4.13,
// csi-resizer 2.3, csi-snapshotter 8.7 and the kubelet 1.34.
func reaction(method string, code codes.Code) string {
	isExpansion := method == "ControllerExpandVolume" || method == "NodeExpandVolume"
	isChange := isExpansion || method == "CreateVolume" || method == "ControllerModifyVolume"
	switch {
	case code == codes.ResourceExhausted && method == "CreateVolume":
		return "reschedule"
	case code == codes.ResourceExhausted && method == "ControllerPublishVolume":
		return "node limit"
	case code == codes.ResourceExhausted, IsInProgress(code):
		return "in progress"
	case isExpansion && code == codes.FailedPrecondition:
		return "wait until unused"
	case isExpansion && slices.Contains([]codes.Code{codes.OutOfRange, codes.NotFound}, code),
		isChange && code == codes.InvalidArgument:
		return "infeasible"
	}
	return "final"
}

func TestCallerCode(t *testing.T) {
	const progress, final, infeasible = "in progress", "final", "infeasible"
	causes := []codes.Code{codes.ResourceExhausted, codes.InvalidArgument, codes.FailedPrecondition, codes.Internal}
	for method, want := range map[string][]string{
		"CreateVolume":              {"reschedule", infeasible, final, final},
		"ControllerExpandVolume":    {infeasible, infeasible, final, final},
		"ControllerModifyVolume":    {infeasible, infeasible, final, final},
		"ControllerPublishVolume":   {final, final, final, final},
		"CreateSnapshot":            {final, final, final, final},
		"CreateVolumeGroupSnapshot": {final, final, final, final},
		"NodeStageVolume":           {progress, final, final, progress},
		"NodePublishVolume":         {progress, final, final, progress},
	} {
		for i, cause := range causes {
			if got := reaction(method, callerCode(method, cause)); got != want[i] {
				t.Errorf("%s with the cause %s: %s, want %s", method, cause, got, want[i])
			}
		}
		for _, cause := range []codes.Code{codes.Canceled, codes.DeadlineExceeded, codes.Unavailable, codes.Aborted} {
			if got := callerCode(method, cause); got != cause {
				t.Errorf("%s reports %s as %s, although the request may still take effect", method, cause, got)
			}
		}
	}
}
