package v1

import "encoding/json"

// The messages that the controllers of LINSTOR clusters exchange to ship snapshots. LINSTOR defines their
// fields.
type (
	// LinstorBaseRequest asks for a snapshot that both clusters have.
	LinstorBaseRequest struct {
		SrcVersion      []int    `json:"srcVersion"`
		SrcClusterID    string   `json:"srcClusterId"`
		DstRscName      string   `json:"dstRscName"`
		SrcSnapDfnUUIDs []string `json:"srcSnapDfnUuids"`
		DstNodeName     string   `json:"dstNodeName,omitempty"`
	}
	// LinstorBase is the response to a LinstorBaseRequest.
	LinstorBase struct {
		CanReceive        bool             `json:"canReceive"`
		PrevSnapUUID      string           `json:"prevSnapUuid,omitempty"`
		ResetData         bool             `json:"resetData"`
		DstBaseSnapName   string           `json:"dstBaseSnapName,omitempty"`
		DstActualNodeName string           `json:"dstActualNodeName,omitempty"`
		Responses         []LinstorMessage `json:"responses"`
	}
	// LinstorShipRequest asks a cluster to receive a snapshot.
	LinstorShipRequest struct {
		SrcVersion []int `json:"srcVersion"`
		// MetaData describes the snapshot in the format of a backup manifest.
		MetaData          json.RawMessage   `json:"metaData"`
		SrcBackupName     string            `json:"srcBackupName"`
		SrcClusterID      string            `json:"srcClusterId"`
		SrcL2LRemoteName  string            `json:"srcL2LRemoteName"`
		SrcStltRemoteName string            `json:"srcStltRemoteName"`
		SrcRscName        string            `json:"srcRscName"`
		DstRscName        string            `json:"dstRscName"`
		DstNodeName       string            `json:"dstNodeName,omitempty"`
		DstNodeNetIfName  string            `json:"dstNodeNetIfName,omitempty"`
		DstStorPool       string            `json:"dstStorPool,omitempty"`
		StorPoolRenameMap map[string]string `json:"storPoolRenameMap,omitempty"`
		DstRscGrp         string            `json:"dstRscGrp,omitempty"`
		UseZstd           bool              `json:"useZstd"`
		DownloadOnly      bool              `json:"downloadOnly"`
		ForceRestore      bool              `json:"forceRestore"`
		ResetData         bool              `json:"resetData"`
		DstBaseSnapName   string            `json:"dstBaseSnapName,omitempty"`
		DstActualNodeName string            `json:"dstActualNodeName,omitempty"`
		ForceRscGrp       bool              `json:"forceRscGrp"`
	}
	// LinstorShip is the response to a LinstorShipRequest.
	LinstorShip struct {
		CanReceive bool             `json:"canReceive"`
		Responses  []LinstorMessage `json:"responses"`
	}
	// LinstorReceiveRequest notifies the sending cluster of the address at which a node waits for the
	// volumes, and later that the node has received them.
	LinstorReceiveRequest struct {
		CanReceive        bool            `json:"canReceive"`
		Responses         json.RawMessage `json:"responses"`
		LinstorRemoteName string          `json:"linstorRemoteName"`
		StltRemoteName    string          `json:"stltRemoteName"`
		RemoteURL         string          `json:"remoteUrl"`
		DstStltIP         string          `json:"dstStltIp"`
		// DstStltPort holds the port for each volume, keyed by volume number and layer suffix.
		DstStltPort        map[string]int `json:"dstStltPort"`
		SrcBaseSnapDfnUUID string         `json:"srcBaseSnapDfnUuid,omitempty"`
		UseZstd            bool           `json:"useZstd"`
		SrcStltRemoteName  string         `json:"srcStltRemoteName"`
	}
	// LinstorDone notifies the sending cluster that it can forget a transfer.
	LinstorDone struct {
		Responses         json.RawMessage `json:"responses"`
		LinstorRemoteName string          `json:"linstorRemoteName"`
		StltRemoteName    string          `json:"stltRemoteName"`
		RemoteURL         string          `json:"remoteUrl"`
	}
	// LinstorAbort notifies a cluster that the shipping of snapshots, listed by resource, was aborted.
	LinstorAbort struct {
		Responses              json.RawMessage     `json:"responses"`
		ClusterID              string              `json:"clusterId"`
		ClusterVersion         []int               `json:"clusterVersion"`
		RscAndSnapNamesToAbort map[string][]string `json:"rscAndSnapNamesToAbort"`
	}
	// LinstorMessage is a status or error message from one controller to another.
	LinstorMessage struct {
		ReturnCode Code   `json:"returnCode"`
		Message    string `json:"message"`
		Cause      string `json:"cause,omitempty"`
		Correction string `json:"correction,omitempty"`
	}
)
