package serve

import (
	"context"
	"path"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// IsInProgress reports whether the sidecars and the kubelet take a code to mean that the operation may still take
// effect. They then repeat the same request, and undo it if it is no longer wanted. Every other code is final: they
// assume that the request has left nothing behind. ResourceExhausted is final only for CreateVolume.
func IsInProgress(code codes.Code) bool {
	return code == codes.Canceled || code == codes.DeadlineExceeded || code == codes.Unavailable ||
		code == codes.Aborted
}

// callerCode returns the code that makes the caller of a method do the right thing. The services choose a code by
// the cause of an error, but the same code has different consequences in each sidecar.
func callerCode(method string, cause codes.Code) codes.Code {
	isFull := cause == codes.ResourceExhausted
	switch method {
	case "ControllerExpandVolume":
		if isFull {
			return codes.OutOfRange // otherwise the resizer insists on this size, even after the claim is corrected
		}
		if cause == codes.FailedPrecondition {
			return codes.Internal // otherwise the resizer waits until no pod uses the volume
		}
	case "ControllerModifyVolume":
		if isFull {
			return codes.InvalidArgument // the only code after which the claim may return to its previous class
		}
	case "CreateSnapshot", "CreateVolumeGroupSnapshot":
		if isFull {
			return codes.FailedPrecondition // otherwise the snapshot cannot be deleted until it has been taken
		}
	case "ControllerPublishVolume":
		if isFull {
			return codes.FailedPrecondition // otherwise it means that the node has reached its limit of volumes
		}
	case "NodeStageVolume", "NodePublishVolume":
		if cause == codes.Internal || cause == codes.Unknown {
			return codes.Unavailable // a step after the mount may have failed, so the kubelet has to unmount
		}
	}
	return cause
}

// codeInterceptor applies callerCode to the errors of all requests.
func codeInterceptor(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	out, err := next(ctx, req)
	if err == nil {
		return out, nil
	}
	cause := status.Convert(err)
	return nil, status.Error(callerCode(path.Base(info.FullMethod), cause.Code()), cause.Message())
}
