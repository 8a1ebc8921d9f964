package v1

// AuthToken describes an API token without its secret.
type AuthToken struct {
	ID          int64  `json:"id"`
	CreatedAt   string `json:"created_at"`
	IsActive    bool   `json:"is_active"`
	DeletedAt   string `json:"deleted_at,omitempty"`
	ExpiresAt   string `json:"expires_at,omitempty"`
	Description string `json:"description"`
	IpFilter    string `json:"ip_filter,omitempty"`
	IsUserToken bool   `json:"is_user_token"`
	// Role is receiver, reader, pool-creator, platform, operator, provisioner or administrator.
	Role string `json:"role,omitempty"`
	// AddressOnly is set if every request from IpFilter has the role, without a secret.
	AddressOnly bool `json:"address_only,omitempty"`
	// ResourceGroups lists the resource groups to which an operator or a receiver is restricted.
	ResourceGroups []string `json:"resource_groups,omitempty"`
}

// AuthTokenListResponse lists the API tokens.
type AuthTokenListResponse struct {
	Count int64       `json:"count"`
	List  []AuthToken `json:"list"`
}

// CreateAuthToken is the request to create an API token.
type CreateAuthToken struct {
	Description string `json:"description"`
	// ExpiresAt is a date. The token expires at the start of that day in UTC.
	ExpiresAt string `json:"expires_at,omitempty"`
	IpFilter  string `json:"ip_filter,omitempty"`
	// Role is receiver, reader, pool-creator, platform, operator, provisioner or administrator, the default.
	Role string `json:"role,omitempty"`
	// AddressOnly grants the role to every request from IpFilter, for clients that cannot send credentials. No
	// secret is created. LINSTOR does not have this field.
	AddressOnly bool `json:"address_only,omitempty"`
	// ResourceGroups restricts an operator or a receiver to the resources in these groups.
	ResourceGroups []string `json:"resource_groups,omitempty"`
}

// ModifyAuthToken changes an API token.
type ModifyAuthToken struct {
	Description string `json:"description,omitempty"`
	IpFilter    string `json:"ip_filter,omitempty"`
	IsActive    *bool  `json:"is_active,omitempty"`
}

// InitAuthTokenRequest enables token authentication and creates the first token.
type InitAuthTokenRequest struct {
	OnlySatellites bool   `json:"only_satellites"`
	Description    string `json:"description,omitempty"`
	NoHTTPS        bool   `json:"no_https,omitempty"`
}
