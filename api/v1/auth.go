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
	// Role is reader, pool-creator, operator, provisioner or administrator.
	Role string `json:"role,omitempty"`
	// ResourceGroups lists the resource groups to which an operator is restricted.
	ResourceGroups []string `json:"resource_groups,omitempty"`
}

// AuthTokenListResponse lists the API tokens.
type AuthTokenListResponse struct {
	Count int64       `json:"count"`
	List  []AuthToken `json:"list"`
}
