// Package ec2 makes, attaches, grows and deletes volumes of Amazon's Elastic Block Store for the
// machine that it runs on. Satellites run it as a command of their own, so that their storage
// provider sees a tool like any other.
//
// Invariant: only volumes that bear the wanted identity are changed or deleted, and none that
// something on the machine uses is taken from it. Keys come from the standard input alone.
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

// apiVersion is that of EC2's calls, which has not changed since 2016.
const apiVersion = "2016-11-15"

// Access is how the service is reached.
type Access struct {
	Endpoint  string `json:"endpoint"`
	Region    string `json:"region"`
	Zone      string `json:"zone"`
	AccessKey string `json:"access_key"`
	SecretKey string `json:"secret_key"`
}

// Refusal is a call that the service has refused.
type Refusal struct{ Action, Code, Message string }

// Error names the call, and why it was refused.
func (r *Refusal) Error() string { return r.Action + ": " + r.Code + ": " + r.Message }

type errorResponse struct {
	Errors []struct{ Code, Message string } `xml:"Errors>Error"`
}

// tag is a name and a value that a volume bears.
type tag struct {
	Key   string `xml:"key"`
	Value string `xml:"value"`
}

// cloudVolume is a volume as the service describes it.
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

// call makes a signed call, and reads the answer.
func (a Access) call(ctx context.Context, action string, params url.Values, into any) error {
	params.Set("Action", action)
	params.Set("Version", apiVersion)
	body := params.Encode()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, strings.TrimSuffix(a.Endpoint, "/")+"/", strings.NewReader(body))
	if err != nil {
		return fmt.Errorf("%s: %w", action, err)
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded; charset=utf-8")
	sum := sha256.Sum256([]byte(body))
	err = v4.NewSigner().SignHTTP(ctx, aws.Credentials{AccessKeyID: a.AccessKey, SecretAccessKey: a.SecretKey}, req,
		hex.EncodeToString(sum[:]), "ec2", a.Region, time.Now())
	if err != nil {
		return fmt.Errorf("%s: sign the call: %w", action, err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return fmt.Errorf("%s: %w", action, err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		return fmt.Errorf("%s: read the answer: %w", action, err)
	}
	if resp.StatusCode != http.StatusOK {
		var refused errorResponse
		if xml.Unmarshal(data, &refused) != nil || len(refused.Errors) == 0 {
			return &Refusal{action, resp.Status, "the answer is none of EC2's; is the remote's endpoint right?"}
		}
		return &Refusal{action, refused.Errors[0].Code, refused.Errors[0].Message}
	}
	if into == nil {
		return nil
	}
	if err := xml.Unmarshal(data, into); err != nil {
		return fmt.Errorf("%s: read the answer: %w", action, err)
	}
	return nil
}

// describe lists the volumes that fit some filters, each a name with a value.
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
