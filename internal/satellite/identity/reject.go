package identity

import (
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func reject(state model.ConnState, f *apierror.Error) error {
	return link.Refuse(string(state), f.RC())
}

func rejectionError() *apierror.Error {
	return apierror.New(v1.FailNotConnected, "The satellite rejected this controller.")
}

func rejectCaller(err error) error {
	return reject(model.ConnAuthError, rejectionError().Because("%v", err).
		Fix("Run 'holdfast-satellite status' on the node."))
}

// rejectUnclaimed rejects a request that requires the satellite to be in a cluster.
func rejectUnclaimed() error {
	return reject(model.ConnAuthError, rejectionError().Because("the satellite is not in a cluster").
		Fix("The controller claims it automatically."))
}

func rejectOtherCluster(current, caller string) error {
	return reject(model.ConnOtherController, rejectionError().Because("it belongs to cluster %s, not to %s",
		current, caller).
		Fix("To move the node to this cluster, delete it from its current cluster and run 'holdfast-satellite "+
			"leave' on it."))
}

func rejectTokenMismatch(issuer, caller string) error {
	return reject(model.ConnOtherController, rejectionError().
		Because("its join token was issued by cluster %s, not by %s", issuer, caller).
		Fix("Run 'holdfast-satellite join' on the node with a token from this cluster."))
}

func rejectConfigMismatch(configured, caller string) error {
	return reject(model.ConnOtherController, rejectionError().
		Because("it is configured for cluster %s (netcom.cluster), not for %s", configured, caller).
		Fix("Correct the setting and restart the satellite. On Kubernetes, "+
			"correct it in the ConfigMap linstor-cluster and delete the satellite's pod."))
}

func rejectMissingToken() error {
	return reject(model.ConnAuthError, rejectionError().
		Because("it is not in a cluster and requires a join token (netcom.claim_time is 0)").
		Fix("Run 'holdfast-satellite join TOKEN' on the node. With satellites.join_token = true, "+
			"'node create' prints the token."))
}

func rejectLateClaim(within time.Duration) error {
	return reject(model.ConnAuthError, rejectionError().
		Because("it is not in a cluster and can be claimed only within %s after it starts", within).
		Fix("Run 'systemctl restart holdfast-satellite' on the node."))
}

func rejectFormerCluster() error {
	return reject(model.ConnAuthError, rejectionError().Because("it has just left this cluster").
		Fix("To add the satellite again, restart it."))
}
