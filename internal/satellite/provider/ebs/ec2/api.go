// Package ec2 creates, attaches, grows and deletes Amazon Elastic Block Store volumes for the instance that
// it runs on. The satellite runs it as a subcommand, so that the storage provider can treat it like any other
// external tool.
//
// Invariants: only volumes with the expected UUID tag are changed or deleted, and a volume that is in use on
// the instance is never detached. Credentials are read only from standard input.
package ec2

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// apiVersion is the version of the EC2 API, which has not changed since 2016.
const apiVersion = "2016-11-15"

// Access holds the endpoint and the credentials for EC2.
type Access struct {
	Endpoint  string `json:"endpoint"`
	Region    string `json:"region"`
	Zone      string `json:"zone"`
	AccessKey string `json:"access_key"`
	SecretKey string `json:"secret_key"`
}

// APIError is an error response from EC2.
type APIError struct{ Action, Code, Message string }

// Error returns the action and the reason why it was rejected.
func (r *APIError) Error() string { return r.Action + ": " + r.Code + ": " + r.Message }

type errorResponse struct {
	Errors []struct{ Code, Message string } `xml:"Errors>Error"`
}

// tag is a key-value tag on a volume.
type tag struct {
	Key   string `xml:"key"`
	Value string `xml:"value"`
}

// cloudVolume is a volume as EC2 describes it.
type cloudVolume struct {
	ID       string `xml:"volumeId"`
	GiB      int64  `xml:"size"`
	Status   string `xml:"status"`
	Attached []struct {
		Instance string `xml:"instanceId"`
		Device   string `xml:"device"`
		Status   string `xml:"status"`
	} `xml:"attachmentSet>item"`
	Tags []tag `xml:"tagSet>item"`
}

func (v cloudVolume) tag(key string) string {
	for _, t := range v.Tags {
		if t.Key == key {
			return t.Value
		}
	}
	return ""
}

// call sends a signed request and decodes the response.
func (a Access) call(ctx context.Context, action string, params url.Values, into any) error {
	params.Set("Action", action)
	params.Set("Version", apiVersion)
	body := params.Encode()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, strings.TrimSuffix(a.Endpoint, "/")+"/",
		strings.NewReader(body))
	if err != nil {
		return fmt.Errorf("%s: %w", action, err)
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded; charset=utf-8")
	sum := sha256.Sum256([]byte(body))
	err = v4.NewSigner().SignHTTP(ctx, aws.Credentials{AccessKeyID: a.AccessKey, SecretAccessKey: a.SecretKey}, req,
		hex.EncodeToString(sum[:]), "ec2", a.Region, time.Now())
	if err != nil {
		return fmt.Errorf("%s: cannot sign the request: %w", action, err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return fmt.Errorf("%s: %w", action, err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		return fmt.Errorf("%s: cannot read the response: %w", action, err)
	}
	if resp.StatusCode != http.StatusOK {
		var errResp errorResponse
		if xml.Unmarshal(data, &errResp) != nil || len(errResp.Errors) == 0 {
			return &APIError{action, resp.Status, "the response is not from EC2; check the endpoint of the remote"}
		}
		return &APIError{action, errResp.Errors[0].Code, errResp.Errors[0].Message}
	}
	if into == nil {
		return nil
	}
	if err := xml.Unmarshal(data, into); err != nil {
		return fmt.Errorf("%s: cannot decode the response: %w", action, err)
	}
	return nil
}

// describe lists the volumes that match filters, which are alternating names and values.
func (a Access) describe(ctx context.Context, filters ...string) (out []cloudVolume, err error) {
	params := url.Values{}
	for i := 0; i+1 < len(filters); i += 2 {
		n := "Filter." + strconv.Itoa(i/2+1)
		params.Set(n+".Name", filters[i])
		params.Set(n+".Value.1", filters[i+1])
	}
	for {
		var page struct {
			Volumes []cloudVolume `xml:"volumeSet>item"`
			Next    string        `xml:"nextToken"`
		}
		if err := a.call(ctx, "DescribeVolumes", params, &page); err != nil {
			return nil, err
		}
		out = append(out, page.Volumes...)
		if page.Next == "" {
			return out, nil
		}
		params.Set("NextToken", page.Next)
	}
}
