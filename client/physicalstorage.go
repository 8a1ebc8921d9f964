package client

// PhysicalStorageService calls the endpoints of unused block devices.
type PhysicalStorageService struct{ c *Client }
