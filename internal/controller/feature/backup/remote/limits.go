package remote

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// setLimits applies the limits that a request specifies.
func setLimits(next *model.Remote, in v1.RemoteLimits) error {
	if err := setLimit("max_rate_kib", in.MaxRateKiB, &next.MaxRateKiB); err != nil {
		return err
	}
	return setLimit("max_concurrent", in.MaxConcurrent, &next.MaxConcurrent)
}

func setLimit(field string, given, to *int32) error {
	if given == nil {
		return nil
	}
	if *given < 0 {
		return apierror.New(v1.FailInvalidBackupConfig, "%d is not a valid limit for a remote.", *given).
			Because("field '%s' is negative", field).Fix("Specify a positive number, or 0 for no limit.")
	}
	*to = *given
	return nil
}
