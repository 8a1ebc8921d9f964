package client

// TrashService calls the endpoints of the trash. An entry is identified by its ID or by the name of its resource.
type TrashService struct{ c *Client }
