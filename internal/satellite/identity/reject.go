package identity

import (
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// linkError converts f to the error that is sent to the controller, which records state as the node's connection state.
func linkError(state model.ConnState, f *apierror.Error) error {
	return link.Refuse(string(state), f.RC())
}

// newRejection returns the message that all rejections share. The caller adds the cause and the correction.
func newRejection() *apierror.Error {
	return apierror.New(v1.FailNotConnected, "The satellite rejected this controller.")
}

func authenticationError(err error) error {
	return linkError(model.ConnAuthError, newRejection().Because("%v", err).
		Fix("Run 'holdfast-satellite status' on the node to check its identity and cluster membership, "+
			"and fix the problem that it reports."))
}

// notInClusterError is the error for a request that requires the satellite to be in a cluster.
func notInClusterError() error {
	return linkError(model.ConnAuthError, newRejection().Because("the satellite is not in a cluster").
		Fix("No action is required. The controller adds the satellite to its cluster automatically."))
}

func otherClusterError(current, caller string) error {
	return linkError(model.ConnOtherController, newRejection().Because("the satellite belongs to cluster %s, not to %s",
		current, caller).
		Fix("To move the node to this cluster, delete it from its current cluster and run 'holdfast-satellite leave' "+
			"on the node."))
}

func tokenMismatchError(issuer, caller string) error {
	return linkError(model.ConnOtherController, newRejection().
		Because("the satellite's join token was issued by cluster %s, not by %s", issuer, caller).
		Fix("Run 'holdfast-satellite join' on the node with a token from this cluster."))
}

func configMismatchError(configured, caller string) error {
	return linkError(model.ConnOtherController, newRejection().
		Because("the satellite is configured for cluster %s (netcom.cluster), not for %s", configured, caller).
		Fix("Correct the setting and restart the satellite. On Kubernetes, "+
			"correct it in the ConfigMap linstor-cluster and delete the satellite's pod."))
}

func missingTokenError() error {
	return linkError(model.ConnAuthError, newRejection().
		Because("the satellite is not in a cluster and requires a join token (netcom.claim_time is 0)").
		Fix("Run 'holdfast-satellite join TOKEN' on the node. With satellites.join_token = true, "+
			"'node create' prints the token."))
}

func lateClaimError(within time.Duration) error {
	return linkError(model.ConnAuthError, newRejection().
		Because("the satellite is not in a cluster, and without a join token it can join one only within %s after "+
			"it starts", within).
		Fix("Run 'systemctl restart holdfast-satellite' on the node."))
}

func formerClusterError() error {
	return linkError(model.ConnAuthError, newRejection().Because("the satellite has just left this cluster").
		Fix("To add the satellite again, restart it."))
}
