package identity

import (
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func refuse(state model.ConnState, f *apierror.Fault) error {
	return link.Refuse(string(state), f.RC())
}

func refusal() *apierror.Fault {
	return apierror.New(v1.FailNotConnected, "The satellite refuses this controller.")
}

func refuseCaller(err error) error {
	return refuse(model.ConnAuthError, refusal().Because("%v", err).Fix("See 'holdfast-satellite status' on the node."))
}

// refuseFree is about a request that only a member answers.
func refuseFree() error {
	return refuse(model.ConnAuthError, refusal().Because("the satellite belongs to no cluster").
		Fix("The controller claims it by itself."))
}

func refuseForeign(mine, yours string) error {
	return refuse(model.ConnOtherController, refusal().Because("it belongs to the cluster %s, not to %s", mine, yours).
		Fix("If the node is to change over, delete it in its cluster and run 'holdfast-satellite leave' on it."))
}

func refuseToken(invited, yours string) error {
	return refuse(model.ConnOtherController, refusal().Because("its join token is by the cluster %s, not by %s", invited, yours).
		Fix("Run 'holdfast-satellite join' on the node with a token of this cluster."))
}

func refuseUnnamed(named, yours string) error {
	return refuse(model.ConnOtherController, refusal().Because("it waits for the cluster %s (netcom.cluster), not for %s", named, yours).
		Fix("Correct the setting and restart the satellite. On Kubernetes the ConfigMap linstor-cluster has it; delete the satellite's pod."))
}

func refuseWithoutToken() error {
	return refuse(model.ConnAuthError, refusal().Because("it belongs to no cluster and takes a join token only (netcom.claim_time is 0)").
		Fix("Run 'holdfast-satellite join TOKEN' on the node; with satellites.join_token = true 'node create' prints the token."))
}

func refuseLate(within time.Duration) error {
	return refuse(model.ConnAuthError, refusal().Because("it belongs to no cluster, and could be claimed only within %s after its start", within).
		Fix("Restart the satellite: 'systemctl restart holdfast-satellite' on the node."))
}

func refuseLeft() error {
	return refuse(model.ConnAuthError, refusal().Because("it has just left this cluster").
		Fix("Restart the satellite if it is to come back."))
}
